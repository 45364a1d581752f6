using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>Runs kcat. Stateless.</summary>
internal static class Kcat
{
    public static readonly string[] Codecs = ["none", "gzip", "snappy", "lz4", "zstd"];

    /// <summary>Produces each line of <paramref name="lines"/> as a record.</summary>
    public static CommandResult Produce(BrokerProcess broker, string topic, ReadOnlyMemory<byte> lines, params string[] options) =>
        Command.Run("kcat", ["-b", broker.Bootstrap, "-P", "-t", topic, .. options], lines);

    /// <summary>Consumes a topic from beginning to end, and prints each record on a line.</summary>
    public static CommandResult Consume(BrokerProcess broker, string topic, params string[] options) =>
        Command.Run("kcat", ["-b", broker.Bootstrap, "-C", "-t", topic, "-o", "beginning", "-e", "-q", .. options]);

    /// <summary>Lists the brokers and topics.</summary>
    public static CommandResult List(BrokerProcess broker, params string[] options) =>
        Command.Run("kcat", ["-b", broker.Bootstrap, "-L", .. options]);
}
