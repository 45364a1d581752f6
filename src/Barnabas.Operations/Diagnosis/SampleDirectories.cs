namespace Barnabas.Operations.Diagnosis;

/// <summary>Recognizes the temporary log directories of Kafka's sample files, which operators keep by accident. Stateless.</summary>
internal static class SampleDirectories
{
    /// <summary>The risk and the remedy, to follow the name of a directory.</summary>
    public const string Warning =
        "is temporary unless a volume is mounted there, so a reboot or a new container can delete it: move it, and change log.dirs";

    public static bool Contains(string path) =>
        path.StartsWith("/tmp/kafka-logs", StringComparison.Ordinal) || path.StartsWith("/tmp/kraft-", StringComparison.Ordinal);
}
