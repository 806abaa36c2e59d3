"""deploy/compose: Compose accepts the file, and its services form a cluster."""

import json
import signal
import unittest
from pathlib import Path

import containers
import yaml
from cluster import BUILD, ROOT
from servers import large, output_of

FOLDER = ROOT / "deploy/compose"


class ComposeFile(unittest.TestCase):
    def test_the_settings_are_valid_and_fit_the_services(self) -> None:
        output_of(BUILD / "weir", "config", "check", "--config", FOLDER / "weir.yaml")
        settings = yaml.safe_load((FOLDER / "weir.yaml").read_text())
        services = yaml.safe_load((FOLDER / "compose.yaml").read_text())["services"]
        self.assertEqual(services[settings["jobmanager.rpc.address"]]["command"][0], "weir-jobmanager")
        self.assertEqual(services["taskmanager"]["mem_limit"], f"{2 * int(settings['taskmanager.memory.size'].removesuffix(' gb'))}g")
        self.assertEqual([port.split(":")[0] for service in services.values() for port in service.get("ports", [])], ["127.0.0.1"])


@large
class ComposeServices(containers.ContainerTest):
    def start_service(self, name: str, host: str) -> containers.Container:
        service = self.services[name]
        mounts = {mount["target"]: Path(mount["source"]) if mount["type"] == "bind" else self.volume(mount["source"]) for mount in service["volumes"]}
        mounts |= {path: self.volume(f"{host}-tmp") for path in service["tmpfs"]}
        container = self.run_container(self.add_host(host, name), mounts, [word.replace("$$", "$") for word in service["command"]])
        container.daemon.wait_ready()
        return container

    def up(self) -> list[containers.Container]:
        jobmanager = self.start_service("jobmanager", "c0")
        output_of(*jobmanager.prefix, *self.services["jobmanager"]["healthcheck"]["test"][1:])
        self.client = [*jobmanager.prefix, "weir"]
        # This is what a published port forwards.
        output_of(*jobmanager.prefix, "curl", "-fsS", "--connect-to", "::jobmanager:8081", "http://localhost:18081/jobs")
        return [jobmanager, *(self.start_service("taskmanager", f"c{1 + i}") for i in range(self.services["taskmanager"]["deploy"]["replicas"]))]

    def check_down_and_up(self, ipv6: bool) -> None:
        self.create_network(ipv6)
        self.services = json.loads(output_of(containers.tools() / "docker-compose", "-f", FOLDER / "compose.yaml", "config", "--format", "json",
                                             environment={"WEIR_BIND_ADDRESS": "::" if ipv6 else ""}))["services"]
        data = self.volume("data")
        self.volume("data/taskmanager")  # a new volume is filled from the image
        running = self.up()
        self.submit(data, "/var/lib/weir")
        for container in reversed(running):
            self.assertEqual(container.stop(signal.SIGTERM), 0)
        self.up()
        self.check_output()

    def test_a_job_survives_down_and_up(self) -> None:
        self.check_down_and_up(ipv6=False)

    def test_ipv6_only(self) -> None:
        self.check_down_and_up(ipv6=True)
