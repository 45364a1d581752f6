using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Tests.Conventions;

public sealed class NeedsTests
{
    private static readonly Regex DirectUse = new(@"\bProcess\.Start\(|new Process\b|tests/kafka/run");

    [Fact]
    public void A_need_that_is_met_gives_no_reason_to_skip() =>
        Assert.Equal(OperatingSystem.IsLinux() ? null : "runs on Linux only", Needs.GetSkipReason([Need.Linux]));

    /// <summary>Without this test, a CI host that lacks Kafka would pass by skipping every comparison with it.</summary>
    [Theory]
    [InlineData(Need.Kafka)]
    [InlineData(Need.Kafka44)]
    [InlineData(Need.KafkaStreams)]
    public void Kafka_is_present_if_the_run_requires_it(Need need)
    {
        var reason = Environment.GetEnvironmentVariable("BARNABAS_REQUIRE_KAFKA") == "1" ? Needs.GetSkipReason([need]) : null;
        Assert.True(reason is null, $"With BARNABAS_REQUIRE_KAFKA=1, the run {reason}");
    }

    [Fact]
    public void The_checkout_is_found_from_the_test_binaries() => Assert.True(File.Exists(Checkout.At("src/Barnabas.Base/Check.cs")));

    [Fact]
    public void Tests_start_external_programs_only_through_fixtures_that_skip() =>
        Sources.AssertNone(
            "Use Programs.Start, ApacheKafka or WireLab, which skip the test where the program is absent:",
            from file in Sources.CSharp("tests")
            where
                !file.Path.StartsWith("tests/Shared/", StringComparison.Ordinal)
                && !file.Path.EndsWith("/NeedsTests.cs", StringComparison.Ordinal)
            from match in DirectUse.Matches(file.Text)
            select $"{file.Path}: {match.Value}"
        );

    /// <summary>Declares no need on purpose. The next test runs it without Kafka.</summary>
    [Fact]
    public void Class_path_of_Kafka_names_jars() => Assert.EndsWith("*", ApacheKafka.ClassPath);

    [Fact]
    [Trait("Category", "Slow")]
    public void Test_that_reaches_an_absent_program_without_declaring_it_is_skipped()
    {
        string[] arguments = ["test", typeof(NeedsTests).Assembly.Location, "--filter", nameof(Class_path_of_Kafka_names_jars)];
        using var run = Programs.Start(
            new ProcessStartInfo("dotnet", arguments)
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["KAFKA_HOME"] = AppContext.BaseDirectory, ["DOTNET_CLI_UI_LANGUAGE"] = "en" },
            }
        );
        Assert.Matches("Failed: +0, Passed: +0, Skipped: +1,", run.StandardOutput.ReadToEnd());
        run.WaitForExit();
        Assert.Equal(0, run.ExitCode);
    }
}
