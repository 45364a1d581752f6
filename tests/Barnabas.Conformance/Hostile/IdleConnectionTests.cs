using System.Diagnostics;
using Barnabas.Conformance.Security;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Hostile;

/// <summary>Measures the resource usage of idle connections.</summary>
[Trait("Category", "Slow")]
public sealed class IdleConnectionTests
{
    private const int Connections = 2000;
    private const long MaxBytesPerConnection = 16 * 1024;

    [ProgramTheory]
    [InlineData(false), InlineData(true)]
    public void Two_thousand_idle_connections_use_little_memory_and_CPU(bool useSasl)
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas, useSasl ? SaslSettings.Broker() : null);
        var connections = new List<RawConnection>();
        try
        {
            Open(connections, broker, 200);
            var before = GetResidentBytes(broker);
            Open(connections, broker, Connections);
            var bytesPerConnection = (GetResidentBytes(broker) - before) / (Connections - 200);
            Assert.True(bytesPerConnection <= MaxBytesPerConnection, $"{bytesPerConnection} bytes per idle connection");

            var used = broker.GetCpuSeconds();
            Thread.Sleep(3000); // the idle period being measured
            Assert.True(broker.GetCpuSeconds() - used < 0.3, $"{broker.GetCpuSeconds() - used} s of CPU time in 3 s of idle time");
            RawConnection.ApiVersions(broker.Port);
        }
        finally
        {
            connections.ForEach(connection => connection.Dispose());
        }
    }

    /// <summary>Opens connections until there are <paramref name="count"/>. Each sends one request.</summary>
    private static void Open(List<RawConnection> connections, BrokerProcess broker, int count)
    {
        while (connections.Count < count)
        {
            var connection = new RawConnection(broker.Port);
            connection.SendFrame([0, 18, 0, 0, 0, 0, 0, 7, 0, 1, (byte)'c']);
            connection.ReceiveFrame();
            connections.Add(connection);
        }
    }

    private static long GetResidentBytes(BrokerProcess broker)
    {
        using var process = Process.GetProcessById(broker.Process.Id);
        return process.WorkingSet64;
    }
}
