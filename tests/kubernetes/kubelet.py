"""Stands in for the kubelets, the volume provisioner, the load balancers and the DNS of a cluster with six hosts in three zones.

Each pod logs to logs/POD.log, and exec/POD runs a command in it. The file restarts names the containers that ended unexpectedly.
The file dns-delay has the seconds for which the names of pods keep their previous addresses, as in a cache.
"""
import contextlib
import os
import socket
import sys
import time
import urllib.request
from pathlib import Path

from api import CORE, Unavailable, call, list_by_name
from sandbox import Sandbox

DOMAIN = "default.svc.cluster.local"


class Pod:
    def __init__(self, pod, objects):
        self.sandbox = Sandbox(pod, sys.argv[1], objects)
        self.container = self.sandbox.container
        self.hook = self.deadline = self.reported = None
        self.is_signaled = False
        self.start()

    def start(self):
        self.process = self.sandbox.start(self.container["command"])
        self.started = time.monotonic()
        self.last_live = self.started + self.container.get("livenessProbe", {}).get("initialDelaySeconds", 0)
        self.last_ready = float("-inf")

    def update(self, pod):
        with contextlib.suppress(Unavailable):
            self.sandbox.update_volumes()
        code, now = self.process.poll(), time.monotonic()
        if code is None:
            self.last_ready = now if self.probe("readinessProbe") else self.last_ready
            self.last_live = now if self.probe("livenessProbe") else self.last_live
            self.report(pod, "Running", now - self.last_ready <= self.tolerance("readinessProbe"))
            if now - self.last_live > self.tolerance("livenessProbe"):
                self.process.kill()
        elif pod["spec"]["restartPolicy"] == "Never":
            self.report(pod, "Failed" if code else "Succeeded", False)
        else:
            self.report(pod, "Running", False)
            if now - self.started > 10:
                record_failure(pod, code)
                self.start()

    def stop(self, pod):
        """Advances the termination, and returns whether it is complete."""
        if self.deadline is None:
            self.deadline = time.monotonic() + pod["metadata"]["deletionGracePeriodSeconds"]
            if "lifecycle" in self.container and self.process.poll() is None:
                self.hook = self.sandbox.start(self.container["lifecycle"]["preStop"]["exec"]["command"])
        if not self.is_signaled and (self.hook is None or self.hook.poll() is not None):
            self.is_signaled = True
            self.process.terminate()
        return self.process.poll() is not None or time.monotonic() > self.deadline

    def remove(self):
        for process in filter(None, (self.hook, self.process)):
            process.kill()
            process.wait()
        self.sandbox.remove()

    def tolerance(self, name):
        probe = self.container.get(name)
        return probe["periodSeconds"] * probe["failureThreshold"] if probe else 0

    def probe(self, name):
        try:
            match self.container.get(name):
                case {"httpGet": {"port": port, "path": path}, "timeoutSeconds": timeout}:
                    urllib.request.urlopen(f"http://{self.sandbox.address}:{port}{path}", timeout=timeout).close()
                case {"tcpSocket": {"port": port}, "timeoutSeconds": timeout}:
                    socket.create_connection((self.sandbox.address, port), timeout).close()
                case {"exec": {"command": command}}:
                    return self.sandbox.start(command).wait() == 0
            return True
        except OSError:
            return False

    def report(self, pod, phase, is_ready):
        if self.reported != (phase, is_ready):
            condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
            status = {"phase": phase, "podIP": self.sandbox.address, "conditions": [condition]}
            metadata = {"resourceVersion": pod["metadata"]["resourceVersion"]}
            call("PATCH", f"{CORE}/pods/{pod['metadata']['name']}/status", {"metadata": metadata, "status": status})
            self.reported = (phase, is_ready)


def record_failure(pod, code):
    with open("restarts", "a") as file:
        print(pod["metadata"]["name"], "exited with", code, file=file)


def register_hosts():
    for number in range(6):
        name = f"host-{number}"
        labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": f"zone-{number % 3}"}
        status = {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "99"}, "conditions": [{"type": "Ready", "status": "True"}]}
        call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})
        call("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}})


def provision_volumes():
    for claim in list_by_name(f"{CORE}/persistentvolumeclaims").values():
        if "volumeName" not in claim["spec"]:
            spec = {
                "accessModes": claim["spec"]["accessModes"],
                "capacity": claim["spec"]["resources"]["requests"],
                "claimRef": {key: claim["metadata"][key] for key in ("name", "namespace", "uid")},
                "hostPath": {"path": "/unused"},
            }
            with contextlib.suppress(Unavailable):
                call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": claim["metadata"]["uid"]}, "spec": spec})


def publish_names(history):
    """Resolves the name of a Service to its ready endpoints, which the real controller has selected."""
    services, pods, lines = list_by_name(f"{CORE}/services"), [], ["127.0.0.1 localhost"]
    for endpoints in list_by_name("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices").values():
        name = endpoints["metadata"]["labels"]["kubernetes.io/service-name"]
        if name not in services:
            continue
        external = services[name]["metadata"].get("annotations", {}).get("external-dns.alpha.kubernetes.io/hostname", "")
        if services[name]["spec"]["type"] == "LoadBalancer" and not services[name]["status"]["loadBalancer"]:
            with contextlib.suppress(Unavailable):
                call("PATCH", f"{CORE}/services/{name}/status", {"status": {"loadBalancer": {"ingress": [{"hostname": external}]}}})
        for each in (each for each in endpoints["endpoints"] or [] if each["conditions"]["ready"]):
            lines.append(f"{each['addresses'][0]} {name}.{DOMAIN} {external}")
            if "hostname" in each:
                pods.append(f"{each['addresses'][0]} {each['hostname']}.{name}.{DOMAIN}")
    history.append((time.monotonic(), pods))
    while len(history) > 1 and history[1][0] <= time.monotonic() - int(Path("dns-delay").read_text() or 0):
        history.pop(0)

    # The file is mounted, so it cannot be replaced, and truncating it would make lookups fail.
    with open("hosts", "r+") as file:
        file.write("\n".join(sorted(lines + history[0][1])).ljust(4096, "\n"))


def update_pods(running, objects):
    pods = {each["metadata"]["uid"]: each for each in list_by_name(f"{CORE}/pods").values() if "nodeName" in each["spec"]}
    objects.update(secret=list_by_name(f"{CORE}/secrets?labelSelector=owner!=helm"), configMap=list_by_name(f"{CORE}/configmaps"))
    for uid in running.keys() - pods.keys():
        running.pop(uid).remove()
    for uid, pod in pods.items():
        with contextlib.suppress(Unavailable):
            if "deletionTimestamp" not in pod["metadata"]:
                running[uid] = running.get(uid) or Pod(pod, objects)
                running[uid].update(pod)
            elif uid not in running or running[uid].stop(pod):
                call("DELETE", f"{CORE}/pods/{pod['metadata']['name']}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})


def main():
    os.mkdir("logs")
    os.mkdir("exec")
    Path("restarts").touch()
    Path("dns-delay").touch()
    register_hosts()
    print("ready", flush=True)
    running, objects, history = {}, {}, []
    while True:
        provision_volumes()
        update_pods(running, objects)
        publish_names(history)
        time.sleep(0.7)


main()
