namespace Barnabas.Client.Tests.Support;

/// <summary>Creates admin clients for tests. Stateless.</summary>
internal static class Admins
{
    public static Admin To(int port) => new(new AdminOptions { BootstrapServers = $"127.0.0.1:{port}", CallTimeoutMs = 30_000 });
}
