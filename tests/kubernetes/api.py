"""A client of the test cluster's API server, for one thread."""
import http.client
import json
import ssl

GATEWAY = "198.18.0.1"
CORE = "/api/v1/namespaces/default"
_connection = http.client.HTTPSConnection(GATEWAY, 6443, context=ssl.create_default_context(cafile="certs/apiserver.crt"))


class Unavailable(Exception):
    """An object does not exist, or has changed. The next pass tries again."""


def call(method, path, body=None):
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    _connection.request(method, path, body and json.dumps(body), {"Authorization": "Bearer test", "Content-Type": kind})
    response = _connection.getresponse()
    result = json.load(response)
    if response.status in (404, 409):
        raise Unavailable(result["message"])
    assert response.status < 300, result
    return result


def list_by_name(path):
    return {each["metadata"]["name"]: each for each in call("GET", path)["items"]}
