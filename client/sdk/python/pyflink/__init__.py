"""The part of PyFlink's interface that files of functions import. Only hosts see it; pip does not install it."""

import sys

from ._missing import Finder

sys.meta_path.append(Finder())
