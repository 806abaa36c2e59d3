"""The messages of a wide job's life grow with its tasks, not with their square. The TaskManagers are simulated."""

import contextlib
import unittest
from collections.abc import Callable

from servers import large
from simulated_cluster import SIMULATOR, SimulatedCluster, Traffic


@unittest.skipUnless(SIMULATOR.exists(), "run `make build/sim-taskmanagers`")
class LargeCluster(unittest.TestCase):
    def live(self, taskmanagers: int, slots: int, election_timeout: str) -> None:
        """The time-out must outlast a busy leader's pauses, since an election during a deployment repeats it."""
        tasks = 2 * taskmanagers * slots
        with contextlib.ExitStack() as stack:
            sim = SimulatedCluster(stack, taskmanagers, slots, options=[f"jobmanager.raft.election-timeout={election_timeout}"])

            def cost(event: Callable[[], None]) -> Traffic:
                before = sim.traffic()
                event()
                return sim.traffic().since(before)

            def check_deployment(traffic: Traffic, bytes_per_task: int) -> None:
                self.assertEqual(traffic.requests["DEPLOY"], taskmanagers - 1)
                self.assertLessEqual(traffic.requests["TASK_STATE"], 3 * tasks)
                self.assertLess(traffic.size["DEPLOY"] / taskmanagers, 2000 + 400 * slots + 25 * taskmanagers + bytes_per_task * tasks)

            sim.register()
            check_deployment(cost(sim.deploy), 0)
            requests = cost(sim.checkpoint).requests
            self.assertEqual((requests["TRIGGER"], requests["CHECKPOINT_ACK"]), (taskmanagers - 1, tasks - 2 * slots))
            check_deployment(cost(sim.lose_taskmanager), 0)
            check_deployment(cost(sim.rescale), 20)
            self.assertEqual(cost(sim.lose_leader).requests["DEPLOY"], 0)
            sim.checkpoint()
            self.assertLess(len(sim.cluster.http("GET", "/metrics?level=vertex")[1]), 50_000 + 1200 * taskmanagers)

    def test_parallelism_1024(self) -> None:
        self.live(32, 32, "2 s")

    @large
    def test_more_than_1024_taskmanagers(self) -> None:
        self.live(1100, 2, "10 s")
