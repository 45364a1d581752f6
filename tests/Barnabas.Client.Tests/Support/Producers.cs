using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.Tests.Support;

/// <summary>Creates string producers for tests. Stateless.</summary>
internal static class Producers
{
    public static Producer<string?, string?> To(int port, ProducerSettings? settings = null) =>
        To(BrokersFixture.CreateSettings(port), settings);

    public static Producer<string?, string?> To(ConnectionSettings connections, ProducerSettings? settings = null) =>
        new(new ProducerCore(connections, settings ?? new ProducerSettings()), Serdes.Text, Serdes.Text);
}
