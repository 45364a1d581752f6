using System.Globalization;

namespace Barnabas.Conformance.Support;

/// <summary>
/// The data folder of a seeded test. It is deleted if the test passes, and kept and reported with the seed if it fails. Stateless.
/// </summary>
internal static class SeededTestFolder
{
    /// <summary>Runs a test on an empty folder, with the seed from <c>BARNABAS_SEED</c> or a random one.</summary>
    public static void Run(string name, Action<string, ulong> test)
    {
        var seed = ulong.TryParse(Environment.GetEnvironmentVariable("BARNABAS_SEED"), CultureInfo.InvariantCulture, out var given)
            ? given
            : (ulong)Random.Shared.Next();
        var folder = Directory.CreateTempSubdirectory($"barnabas-{name}-{seed}-").FullName;
        try
        {
            test(folder, seed);
        }
        catch (Exception e)
        {
            // The summary of a test run repeats only the first line.
            Assert.Fail($"seed {seed} (BARNABAS_SEED={seed}); the data is kept in {folder}; {e.Message.ReplaceLineEndings(" ")}\n{e}");
        }

        Directory.Delete(folder, recursive: true);
    }
}
