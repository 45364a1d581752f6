using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// The broker that the conformance tests run against. It is Barnabas, or Apache Kafka with BARNABAS_CONFORMANCE_TARGET=kafka, which
/// verifies the tests and their clients. Immutable after startup.
/// </summary>
internal static class Target
{
    public static BrokerKind Kind { get; } =
        Environment.GetEnvironmentVariable("BARNABAS_CONFORMANCE_TARGET") == "kafka" ? BrokerKind.Kafka : BrokerKind.Barnabas;

    /// <summary>
    /// The settings for every Barnabas broker of a run, from BARNABAS_CONFORMANCE_SETTINGS (key=value, separated by semicolons). They allow
    /// running all tests with another transport or option.
    /// </summary>
    public static IReadOnlyList<string[]> Settings { get; } =
    [
        .. (Environment.GetEnvironmentVariable("BARNABAS_CONFORMANCE_SETTINGS") ?? "")
            .Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(setting => setting.Split('=', 2)),
    ];

    /// <summary>Returns the reason to skip a test of the barnabas executable, or null.</summary>
    public static string? GetProgramSkipReason(Need[] needs) =>
        Kind == BrokerKind.Kafka ? "applies only to Barnabas" : Needs.GetSkipReason(needs);

    /// <summary>Returns the reason to skip a test with these needs, or null.</summary>
    public static string? GetSkipReason(Need[] needs) => Needs.GetSkipReason(Kind == BrokerKind.Kafka ? [Need.Kafka, .. needs] : needs);
}
