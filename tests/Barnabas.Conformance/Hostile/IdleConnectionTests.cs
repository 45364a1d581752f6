using System.Diagnostics;
using Barnabas.Conformance.Security;
using Barnabas.Conformance.Support;

namespace Barnabas.Conformance.Hostile;

/// <summary>Measures the resource usage of idle connections.</summary>
public sealed class IdleConnectionTests
{
    private const int Connections = 2000;
    private const long BytesEachMax = 16 * 1024;

    [ProgramTheory]
    [InlineData(false), InlineData(true)]
    public void Two_thousand_idle_connections_use_little_memory_and_CPU(bool wantsLogin)
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas, wantsLogin ? SaslSettings.Broker() : null);
        var connections = new List<RawConnection>();
        try
        {
            Open(connections, broker, 200);
            var before = ResidentBytes(broker);
            Open(connections, broker, Connections);
            var each = (ResidentBytes(broker) - before) / (Connections - 200);
            Assert.True(each <= BytesEachMax, $"{each} bytes per idle connection");

            var used = broker.ProcessorSeconds();
            Thread.Sleep(3000); // the idle period being measured
            Assert.True(broker.ProcessorSeconds() - used < 0.3, $"{broker.ProcessorSeconds() - used} s of CPU time in 3 s of idle time");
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

    private static long ResidentBytes(BrokerProcess broker)
    {
        using var seen = Process.GetProcessById(broker.Process.Id);
        return seen.WorkingSet64;
    }
}
