"""deploy/kubernetes: the manifests fit Kubernetes's schemas, and daemons run with their settings."""

import http.client
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import unittest

import yaml
from cluster import BUILD, DEADLINE_S, ROOT, Daemon, free_ports, read_rows, wait_for
from servers import large, output_of, soak_only
from test_units import count_vehicles, make_folder

FOLDER = ROOT / "deploy/kubernetes"
FILES = [FOLDER / name for name in yaml.safe_load((FOLDER / "kustomization.yaml").read_text())["resources"]]
OBJECTS = {(found["kind"], found["metadata"]["name"]): found for path in FILES for found in yaml.safe_load_all(path.read_text())}
SETTINGS = OBJECTS["ConfigMap", "weir"]["data"]["weir.yaml"]
PODS = {"jobmanager": OBJECTS["StatefulSet", "weir-jobmanager"]["spec"], "taskmanager": OBJECTS["Deployment", "weir-taskmanager"]["spec"]}
NAMES = [f"weir-jobmanager-{number}.weir-jobmanager.weir.svc.cluster.local" for number in range(3)]
VALIDATOR = "kubernetes-validate==1.37.0"


def install_validator():
    tools = ROOT / "build-kubernetes"
    if not (tools / VALIDATOR).exists():
        output_of(sys.executable, "-m", "venv", tools)
        output_of(tools / "bin/pip", "install", "--quiet", "--no-compile", VALIDATOR)
        (tools / VALIDATOR).touch()
    return tools


def container_of(role):
    return PODS[role]["template"]["spec"]["containers"][0]


def port_of(role, name):
    return next(port["containerPort"] for port in container_of(role)["ports"] if port["name"] == name)


class Manifests(unittest.TestCase):
    def test_the_parts_fit_each_other(self):
        path = make_folder(self) / "weir.yaml"
        path.write_text(SETTINGS)
        output_of(BUILD / "weir", "config", "check", "--config", path)
        settings = yaml.safe_load(SETTINGS)
        self.assertEqual(settings["cluster.jobmanagers"].split(","), [f"{name}:{port_of('jobmanager', 'rpc')}" for name in NAMES])
        self.assertEqual(PODS["jobmanager"]["replicas"], len(NAMES))
        self.assertEqual([settings[key] for key in ("rest.port", "taskmanager.rpc.port", "taskmanager.data.port")],
                         [port_of("jobmanager", "https"), port_of("taskmanager", "rpc"), port_of("taskmanager", "data")])
        for (kind, name), found in OBJECTS.items():
            if selector := found.get("spec", {}).get("selector"):
                role = "taskmanager" if "taskmanager" in name else "jobmanager"
                self.assertEqual(selector.get("matchLabels", selector), PODS[role]["template"]["metadata"]["labels"], (kind, name))

    @large
    def test_the_schemas_accept_them(self):
        """The schemas come with the validator, which asks no server."""
        tools = install_validator()
        for version in ("1.25", "1.37"):
            said = output_of(tools / "bin/kubernetes-validate", "--strict", "-k", version, *FILES)
            self.assertEqual(said.count(" passed for resource "), len(OBJECTS), said)
        wrong = make_folder(self) / "wrong.yaml"
        wrong.write_text((FOLDER / "taskmanager.yaml").read_text().replace("runAsNonRoot", "runAsNoRoot"))
        self.assertRaises(AssertionError, output_of, tools / "bin/kubernetes-validate", "--strict", wrong)


@soak_only
class OnLoopback(unittest.TestCase):
    """Each pod gets an address of 127.0.0.0/8 and a folder with its volumes."""

    def setUp(self):
        self.folder = make_folder(self)
        self.addresses = {name: f"127.0.0.{11 + number}" for number, name in enumerate(NAMES)}
        self.ports = dict(zip((6121, 6122, 6123, 8081), free_ports(4), strict=True))
        commands = re.search(r"^## Kubernetes.*?\n((?:    [^\n]*\n)+)", (ROOT / "docs/how-to/install.md").read_text(), re.MULTILINE | re.DOTALL)[1]
        said = output_of("bash", "-ec", f'cd {self.folder}; PATH={BUILD}:$PATH; kubectl() {{ echo kubectl "$@"; }}\n{commands}')
        self.secrets = {name: self.folder / source for name, source in re.findall(r"secret generic (\S+) --from-file=(\S+)", said)}
        certificate = output_of("openssl", "x509", "-noout", "-text", "-in", self.secrets["weir-web"] / "web.pem")
        self.assertLessEqual(set(NAMES), set(re.findall(r"DNS:([\w.-]+)", certificate)))
        output_of(BUILD / "weir", "certs", "renew", self.folder / "certs", "--web", ",".join(self.addresses.values()))

    def mount_secret(self, secret, at):
        """As the kubelet does: the files are links into a hidden folder."""
        source = self.secrets[secret["secretName"]]
        (at / "..data").mkdir()
        for path in source.iterdir() if source.is_dir() else [source]:
            shutil.copy(path, at / "..data")
            (at / "..data" / path.name).chmod(secret["defaultMode"])
            (at / path.name).symlink_to(f"..data/{path.name}")

    def start_pod(self, role, name, address):
        container, root = container_of(role), self.folder / name
        volumes = {volume["name"]: volume for volume in PODS[role]["template"]["spec"]["volumes"]}
        volumes |= {claim["metadata"]["name"]: {} for claim in PODS[role].get("volumeClaimTemplates", [])}
        mounts = {mount["mountPath"]: self.folder / "shared" if "persistentVolumeClaim" in volumes[mount["name"]] else root / mount["name"]
                  for mount in container["volumeMounts"]}

        def localised(text):
            text = text.replace("$(POD_NAME)", name).replace("$(POD_IP)", address).replace("0.0.0.0", address)
            for host, number in self.addresses.items():
                text = text.replace(host, number)
            text = re.sub(r"\b(612[123]|8081)\b", lambda port: str(self.ports[int(port[0])]), text)
            return re.sub(rf"(?<!\S)(?:({'|'.join(mounts)})|/)", lambda path: str(mounts.get(path[1], root / "not-mounted/x")), text)

        for mount in container["volumeMounts"]:
            at, volume = mounts[mount["mountPath"]], volumes[mount["name"]]
            at.mkdir(parents=True, exist_ok=True)
            if "secret" in volume:
                self.mount_secret(volume["secret"], at)
            if "configMap" in volume:
                (at / "weir.yaml").write_text(localised(SETTINGS))
        (root / "not-mounted").touch()  # a path outside the volumes can be neither read nor made
        program, *arguments = map(localised, container["command"] + container["args"])
        daemon = Daemon(name, program, arguments, self.folder, wait=False)
        self.addCleanup(daemon.stop)
        return daemon

    def probe(self, role, address):
        for probe in (value for key, value in container_of(role).items() if key.endswith("Probe")):
            port = self.ports[port_of(role, (probe.get("httpGet") or probe["tcpSocket"])["port"])]
            if "tcpSocket" in probe:
                socket.create_connection((address, port)).close()
                continue
            self.assertEqual(probe["httpGet"]["scheme"], "HTTPS")
            tls = ssl.create_default_context(cafile=self.secrets["weir-web"] / "ca.pem")
            connection = http.client.HTTPSConnection(address, port, context=tls, timeout=DEADLINE_S)
            self.addCleanup(connection.close)
            connection.request("GET", probe["httpGet"]["path"])
            self.assertEqual(connection.getresponse().status, 200)

    def weir(self, *arguments):
        environment = {**os.environ, "WEIR_TOKEN_FILE": self.folder / "admin.token", "WEIR_CA_FILE": self.secrets["weir-web"] / "ca.pem",
                       "WEIR_JOBMANAGERS": f"https://{self.addresses[NAMES[0]]}:{self.ports[8081]}"}
        return subprocess.run([BUILD / "weir", *arguments], env=environment, capture_output=True, text=True, timeout=4 * DEADLINE_S, check=False)

    def test_the_pods_form_a_cluster_answer_their_probes_and_run_a_job(self):
        pods = [("jobmanager", name.split(".")[0], address) for name, address in self.addresses.items()]
        pods += [("taskmanager", f"weir-taskmanager-{number}", f"127.0.0.{21 + number}") for number in range(PODS["taskmanager"]["replicas"])]
        daemons = [self.start_pod(*pod) for pod in pods]
        for daemon, (role, _, address) in zip(daemons, pods, strict=True):
            daemon.wait_ready()
            self.probe(role, address)
        wait_for(lambda: len(json.loads(self.weir("cluster", "--json").stdout).get("taskmanagers", [])) == 2, "both TaskManagers are registered")
        shared = self.folder / "shared"
        output_of(ROOT / "examples/copy-to.sh", shared)
        output_of(ROOT / "examples/make-vehicles.sh", shared / "vehicles", 20000)
        done = self.weir("run", "-p", "4", shared / "vehicles-local.sql")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(sum(row["vehicles"] for row in read_rows(shared / "statistics")), count_vehicles(shared / "vehicles"))
