// The page SQL. It is a bundle of its own.

import { headline, terminal } from "../parts/basic";
import type { Page } from "../route";
import { PAGE_NAMES } from "../text/frame";
import { h } from "../view";

export const sqlPage = (): Page => ({ view: () => h(".stack", null, headline(PAGE_NAMES.sql), terminal("weir sql")) });
