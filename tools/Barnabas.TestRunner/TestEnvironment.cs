using System.Runtime.InteropServices;

namespace Barnabas.TestRunner;

/// <summary>Sets the environment variables that the builds and the tests inherit. Stateless.</summary>
internal static class TestEnvironment
{
    private const string LongCampaigns =
        "SIM_SEEDS=1000 CLIENT_SEEDS=200 KILLS=20 HISTORY_SECONDS=60 FULL_DISKS=6 POWER_CUTS=200 FUZZ_FRAMES=2000000 SWAPS=3"
        + " MIXED_SECONDS=3600";

    /// <summary>Returns null for an empty variable too.</summary>
    public static string? Get(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    public static void Set(string name, string? value) => Environment.SetEnvironmentVariable(name, value);

    public static void Apply(Options options)
    {
        // What .NET and Java do for processes that live long costs those of the tests more than it brings.
        Set("DOTNET_TieredPGO", "0");
        Set("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        Set("DOTNET_EnableWriteXorExecute", "0");
        Set(
            "KAFKA_JVM_OPTS",
            "-Xms256m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
        );

        // The test programs do not search the PATH for their runtime.
        SetDefault("DOTNET_ROOT", Path.GetFullPath(Path.Join(RuntimeEnvironment.GetRuntimeDirectory(), "../../..")));

        // The build of an Aspire app host gets the Aspire CLI with the SDK's dnx, which a link to dotnet alone does not provide.
        Set("PATH", $"{Get("PATH")}:{Get("DOTNET_ROOT")}:{Path.GetFullPath("artifacts/actionlint/bin")}");
        Set("ASPIRE_CLI_TELEMETRY_OPTOUT", "1");

        // This alias must not reach the brokers, which read every variable with the prefix KAFKA_ as a configuration key.
        SetDefault("KAFKA44_HOME", Get("KAFKA_4_4_HOME"));
        Set("KAFKA_4_4_HOME", null);

        Set("BARNABAS_ANALYZE", options.Level >= Level.Full ? "true" : "false");
        Set("BARNABAS_SDK_ONLY", options.Level <= Level.Basic ? "1" : "0");
        if (options.Level == Level.Quick)
        {
            Set("BARNABAS_BUILD", "managed");
        }
        else if (options.Level >= Level.Full)
        {
            SetDefault("BARNABAS_BUILD", "native");

            // The tests of the packages can then reuse the output of the native compiler.
            Set("BARNABAS_SYMBOLS", "1");
        }

        if (options.InstallsClients)
        {
            Set("BARNABAS_REQUIRE_CLIENTS", "1");
        }

        if (options.Level == Level.Long)
        {
            Set("BARNABAS_LONG", "1");
            foreach (var setting in LongCampaigns.Split(' ').Select(setting => setting.Split('=')))
            {
                SetDefault($"BARNABAS_{setting[0]}", setting[1]);
            }
        }
    }

    private static void SetDefault(string name, string? value) => Set(name, Get(name) ?? value);
}
