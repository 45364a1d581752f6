"""The network, file system, user and environment of a pod with one container."""
import base64
import itertools
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from api import CORE, GATEWAY, Unavailable, call

_numbers = itertools.count(2)


class Sandbox:
    def __init__(self, pod, image, objects):
        self.pod, self.objects, self.projected, self.token = pod, objects, {}, None
        [self.container] = pod["spec"]["containers"]
        self.folder = Path("pods", pod["metadata"]["uid"]).resolve()
        self.security = pod["spec"]["securityContext"]
        self.update_volumes()
        environment = self._environment()

        # As in Kubernetes, a replaced pod has another address, and nothing responds at the previous one.
        number = next(_numbers)
        self.address, self.network = f"198.18.{number // 256}.{number % 256}", f"pod{number}"
        _ip(f"netns add {self.network}", f"link add {self.network} master pods up type veth peer name eth0 netns {self.network}")
        _ip(*(f"-n {self.network} {each}" for each in (f"address add {self.address}/16 dev eth0", "link set eth0 up", "link set lo up")))
        self.script = Path("exec", pod["metadata"]["name"]).resolve()
        self._write_script(image, environment)

    def start(self, command):
        with open(f"logs/{self.pod['metadata']['name']}.log", "a") as log:
            return subprocess.Popen([self.script, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def remove(self):
        _ip(f"link delete {self.network}", f"netns delete {self.network}")
        self.script.unlink()

    def update_volumes(self):
        """Replaces all files of a changed volume at once, through the link ..data."""
        for volume in (each for each in self.pod["spec"]["volumes"] if "projected" in each):
            files = dict(file for source in volume["projected"]["sources"] for file in self._read_source(source))
            if files == self.projected.get(volume["name"]):
                continue
            self.projected[volume["name"]] = files
            folder = self._source(volume)
            previous, version = (folder / "..data").resolve(), Path(tempfile.mkdtemp(prefix="..", dir=folder))
            version.chmod(0o2755)
            for name, content in files.items():
                (version / name).write_text(content)
                (version / name).chmod(volume["projected"]["defaultMode"])
                if not (folder / name).is_symlink():
                    (folder / name).symlink_to(f"..data/{name}")
            (folder / "..new").symlink_to(version.name)
            (folder / "..new").rename(folder / "..data")
            shutil.rmtree(previous, ignore_errors=True)

    def _read_source(self, source):
        [(kind, spec)] = source.items()
        if kind == "serviceAccountToken":
            self.token = self.token or call("POST", f"{CORE}/serviceaccounts/{self.pod['spec']['serviceAccountName']}/token", {"spec": {}})
            return [(spec["path"], self.token["status"]["token"])]
        if kind == "downwardAPI":
            return [(item["path"], self._read_field(item["fieldRef"])) for item in spec["items"]]
        if spec.get("optional") and spec["name"] not in self.objects[kind]:
            return []
        data = self._read_data(kind, spec["name"])
        return [(item["path"], data[item["key"]]) for item in spec["items"]] if "items" in spec else data.items()

    def _read_data(self, kind, name):
        if name not in self.objects[kind]:
            raise Unavailable(name)
        data = self.objects[kind][name]["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()} if kind == "secret" else data

    def _read_field(self, reference):
        field, key = re.fullmatch(r"metadata\.(\w+)(?:\['(.*)'\])?", reference["fieldPath"]).groups()
        return self.pod["metadata"][field].get(key, "") if key else self.pod["metadata"][field]

    def _environment(self):
        values = {"PATH": "/opt/barnabas:/usr/bin", "HOME": "/", "KUBERNETES_SERVICE_HOST": GATEWAY, "KUBERNETES_SERVICE_PORT": "6443"}
        for variable in self.container.get("env", []):
            match variable.get("valueFrom"):
                case {"fieldRef": field}:
                    values[variable["name"]] = self._read_field(field)
                case {"secretKeyRef": secret}:
                    values[variable["name"]] = self._read_data("secret", secret["name"])[secret["key"]]
                case _:
                    values[variable["name"]] = variable["value"]
        return [f"{name}={value}" for name, value in values.items()]

    def _source(self, volume):
        """Returns the directory of a volume. It belongs to root, so only fsGroup makes it writable."""
        folder = self.folder / "volumes" / volume["name"]
        if claim := volume.get("persistentVolumeClaim"):
            folder = Path("volumes", call("GET", f"{CORE}/persistentvolumeclaims/{claim['claimName']}")["spec"]["volumeName"]).resolve()
            (folder / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        folder.mkdir(parents=True, exist_ok=True)
        os.chown(folder, 0, self.security.get("fsGroup", 0))
        folder.chmod(0o2775)
        return folder

    def _write_script(self, image, environment):
        """Writes the script that runs a command in the container."""
        root, volumes = self.folder / "root", {each["name"]: each for each in self.pod["spec"]["volumes"]}
        subprocess.run(["cp", "--archive", "--link", image, root], check=True)
        mounts = [(Path(path), path, True) for path in ("/dev", "/proc", "/etc/hosts")]
        for each in self.container["volumeMounts"]:
            mounts.append((self._source(volumes[each["name"]]), each["mountPath"], each.get("readOnly")))
        lines = ["set -e", shlex.join(["mount", "--bind", "-r", str(root), str(root)])]
        for source, path, is_read_only in mounts:
            target = root / path[1:]
            (target if source.is_dir() else target.parent).mkdir(parents=True, exist_ok=True)
            target.touch()
            lines.append(shlex.join(["mount", "--bind", "-r" if is_read_only else "-w", str(source), str(target)]))
        user = [f"--userspec={self.security['runAsUser']}:{self.security['runAsGroup']}", f"--groups={self.security.get('fsGroup', '')}"]
        lines.append(shlex.join(["exec", "chroot", *user, str(root), "env", "-i", *environment]) + ' "$@"')
        enter = shlex.join(["exec", "ip", "netns", "exec", self.network, "sh", "-c", "\n".join(lines), "sh"])
        self.script.write_text(f'#!/bin/sh\n{enter} "$@"\n')
        self.script.chmod(0o755)


def _ip(*commands):
    for command in commands:
        subprocess.run(["ip", *command.split()], check=True)
