using System.Text.Json;

namespace Barnabas.Client.Schemas;

/// <summary>Receives the ID of the cluster that stores a registry's schemas, or null if the registry names none.</summary>
internal delegate Task RegistryCheck(Uri url, string? owner, CancellationToken cancellationToken);

/// <summary>Compares a registry with a cluster, because a schema ID stands for another schema in each registry. Stateless.</summary>
internal static class RegistryIdentity
{
    /// <summary>The route that names a registry's cluster.</summary>
    public const string Path = "v1/metadata/id";

    /// <summary>Returns the cluster ID in the response to <see cref="Path"/>, or null.</summary>
    public static string? ReadOwner(string body)
    {
        try
        {
            var clusters = JsonSerializer.Deserialize(body, RegistryJson.Default.JsonElement).GetProperty("scope").GetProperty("clusters");
            return clusters.GetProperty("kafka-cluster").GetString() is { Length: > 0 and < 256 } id && !id.Any(char.IsControl) ? id : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Reads a cluster's ID from its metadata, which needs no permission.</summary>
    public static async Task<string?> FindClusterIdAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Calls.GetMetadataAsync([], admin.Calls.Begin(cancellationToken)).ConfigureAwait(false)).ClusterId;

    public static string DescribeMismatch(Uri url, string owner, string clusterId) =>
        $"the registry at {url} belongs to the cluster {owner}, but the brokers belong to {clusterId}";

    /// <summary>Returns the check for a registry that the user has named. It only warns, because clusters can share a registry.</summary>
    public static RegistryCheck WarnIfForeign(Func<CancellationToken, Task<string?>> findClusterId, Action<string> warn) =>
        async (url, owner, cancellationToken) =>
        {
            try
            {
                if (owner is not null && await findClusterId(cancellationToken).ConfigureAwait(false) is { } id && id != owner)
                {
                    warn($"{DescribeMismatch(url, owner, id)}; unless they share that registry, records get the wrong schemas");
                }
            }
            catch (Exception e) when (e is BarnabasException or IOException)
            {
                warn($"cannot verify that the registry at {url} belongs to the cluster: {e.Message}");
            }
        };
}
