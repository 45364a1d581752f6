using System.Text.Json.Nodes;
using Barnabas.App.Commands.Kubernetes;

namespace Barnabas.Tests.App.Commands;

public sealed class KubernetesApiTests
{
    [Theory]
    [InlineData("null", false)]
    [InlineData("{}", false)]
    [InlineData("""{"status": {"replicas": 3, "availableReplicas": 0}}""", false)]
    [InlineData("""{"status": {"replicas": 3, "readyReplicas": 1}}""", true)]
    public void Status_of_a_StatefulSet_shows_whether_a_pod_is_ready(string json, bool expected) =>
        Assert.Equal(expected, KubernetesApi.HasReadyPod(JsonNode.Parse(json)));
}
