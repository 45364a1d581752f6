using Barnabas.Shared;

namespace Barnabas.Conformance.Kubernetes;

/// <summary>Packages and renders the Helm chart. Stateless.</summary>
internal static class Chart
{
    public static string Helm => Checkout.At("artifacts/kubernetes/bin/helm");

    /// <summary>Builds the chart into a directory, and returns the path of its archive.</summary>
    public static string Package(string folder) => Command.Run(Checkout.At("packaging/chart.sh"), [folder]).Succeeded().Text.Trim();

    /// <summary>Runs <c>helm template</c>, which contacts no cluster, with values in the syntax of <c>--set</c>.</summary>
    public static CommandResult Render(string values, string? chart = null) =>
        Command.Run(
            Helm,
            ["template", "kafka", chart ?? Checkout.At("packaging/chart"), "--set", "image.repository=barnabas", "--set", values]
        );
}
