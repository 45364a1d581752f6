using System.Globalization;

namespace Barnabas.Tests.Messages;

/// <summary>The seed of seeded tests: BARNABAS_SEED, or a fixed default.</summary>
internal static class TestSeed
{
    public static int Value { get; } = Number("BARNABAS_SEED", 20260711);

    /// <summary>Reads an integer from an environment variable.</summary>
    public static int Number(string variable, int defaultValue) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var value) ? value : defaultValue;
}
