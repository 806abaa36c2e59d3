"""Trains the engine model on telemetry made here: engine.onnx, which gives each record the probability of a fault.

Healthy engines: oil pressure and temperature follow speed and load. Faulty ones lose oil pressure, run hot or vibrate, mildly
enough that no single limit finds them. The seed is fixed: the same file each time.
"""
import sys

import numpy as np
from skl2onnx import to_onnx
from sklearn.ensemble import GradientBoostingClassifier
from sklearn.metrics import roc_auc_score


def telemetry(rows, rng):
    speed = rng.gamma(3, 20, rows).clip(0, 180)
    rpm = 800 + speed * rng.uniform(18, 32, rows) + rng.normal(0, 80, rows)
    coolant = 84 + rpm / 500 + rng.normal(0, 2, rows)
    oil = 1.2 + rpm / 1200 + rng.normal(0, 0.15, rows)
    vibration = 0.4 + rpm / 4000 + rng.gamma(2, 0.05, rows)
    fault = rng.choice(4, rows, p=[0.94, 0.02, 0.02, 0.02])
    oil -= np.where(fault == 1, rng.uniform(0.4, 1.5, rows), 0)
    coolant += np.where(fault == 2, rng.uniform(6, 25, rows), 0)
    vibration += np.where(fault == 3, rng.uniform(0.3, 1.5, rows), 0)
    return np.column_stack([speed, rpm, coolant, oil, vibration]).astype(np.float32), fault > 0


def main(path):
    rng = np.random.default_rng(1)
    x, fault = telemetry(30_000, rng)
    model = GradientBoostingClassifier(n_estimators=60, subsample=0.3, random_state=1).fit(x, fault)
    unseen, truth = telemetry(50_000, rng)
    print(f"area under the curve on unseen telemetry: {roc_auc_score(truth, model.predict_proba(unseen)[:, 1]):.3f}")
    with open(path, "wb") as file:
        file.write(to_onnx(model, x[:1], options={"zipmap": False}).SerializeToString())


if __name__ == "__main__":
    main(sys.argv[1])
