namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>How a client reaches the cluster. Immutable.</summary>
/// <param name="Servers">The bootstrap servers.</param>
/// <param name="CaFile">The PEM file of the trusted certificate authority, or null for plaintext.</param>
internal sealed record Endpoint(string Servers, string? CaFile = null);
