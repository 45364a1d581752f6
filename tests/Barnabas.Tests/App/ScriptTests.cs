using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.App;

/// <summary>
/// Runs the repository's scripts in a minimal temporary checkout. A real build takes a minute, so a fake <c>dotnet</c> command records its
/// arguments instead.
/// </summary>
public sealed class ScriptTests : IDisposable
{
    private const string NativeHint = "run: BARNABAS_BUILD=native ./barnabas version";

    private readonly TempFolder _folder = new();

    public ScriptTests()
    {
        Directory.CreateDirectory(GetPath("checkout/src"));
        Directory.CreateDirectory(GetPath("checkout/bench"));
        Directory.CreateDirectory(GetPath("checkout/tools"));
        Directory.CreateDirectory(GetPath("bin"));
        foreach (
            var name in new[]
            {
                "barnabas",
                "test",
                "package",
                "bench/compare",
                "bench/build",
                "tools/dotnet-build",
                "global.json",
                "Directory.Build.props",
                "Directory.Packages.props",
                ".editorconfig",
            }
        )
        {
            File.Copy(Checkout.At(name), GetPath($"checkout/{name}"));
        }

        // The fake build produces a script that prints its arguments. A managed build also produces a DLL. A marker file makes native
        // builds fail.
        WriteScript(
            "bin/dotnet",
            """
            [ "$1" != --list-runtimes ] || { echo 'Microsoft.NETCore.App 11.0.0 [/my sdk/shared/Microsoft.NETCore.App]'; exit; }
            echo "dotnet $*" >>"$CALLS"
            [ "$1" = publish ] || exit 0
            case $* in *Native=true*) native=1; [ ! -e "$CALLS.no-native" ] || { echo 'error: no compiler'; exit 1; } ;; esac
            while [ "$1" != -o ]; do shift; done
            mkdir -p "$2"
            printf '#!/bin/sh\necho "\\"ready\\": $*"\n' >"$2/barnabas"
            chmod +x "$2/barnabas"
            [ "$native" ] || : >"$2/barnabas.dll"
            """
        );
    }

    public void Dispose() => _folder.Dispose();

    [PeerFact(Need.Linux)]
    public void Launcher_reports_builds_and_is_silent_when_up_to_date()
    {
        var first = Run("checkout/barnabas", "version");
        Assert.Contains("building for the first time; this takes 1 to 2 minutes", first);
        Assert.Contains("built in ", first);
        Assert.EndsWith("\"ready\": version\n", first);
        Assert.Equal("\"ready\": version\n", Run("checkout/barnabas", "version"));
        File.SetLastWriteTimeUtc(GetPath("checkout/global.json"), DateTime.UtcNow.AddMinutes(1));
        Assert.Matches(@"rebuilding; the previous build took \d+ s", Run("checkout/barnabas", "version"));
    }

    [PeerFact(Need.Linux)]
    public void Build_logs_each_stage_to_standard_error_and_leaves_no_process_after_Ctrl_C()
    {
        // The fake compiler advances only after the launcher has reported the stage. It then signals its process group, as Ctrl-C does.
        WriteScript(
            "bin/dotnet",
            """
            await() { until grep -q "$1" "$CALLS.stderr"; do sleep 0.05; done; }
            await 'restoring packages'
            echo '  Barnabas.Base -> Barnabas.Base.dll'
            await 'compiling C#'
            echo '  Generating native code'
            await 'generating native code'
            kill -INT 0
            """
        );
        WriteScript(
            "bin/interrupt",
            """
            setsid env --default-signal=INT BARNABAS_BUILD=native checkout/barnabas version 2>"$CALLS.stderr" &
            wait $!
            echo "exit code $?"
            if kill -0 -$! 2>/dev/null; then echo 'the process group still exists'; fi
            """
        );
        Assert.Equal("exit code 130\n", Run("bin/interrupt"));
        Assert.Equal(
            ["[1/3] restoring packages", "[2/3] compiling C#", "[3/3] generating native code"],
            File.ReadLines(GetPath("calls.stderr"))
                .Skip(1)
                .Select(line => Regex.Match(line, @"^barnabas: (.*), \d+ s elapsed$").Groups[1].Value)
                .Distinct()
        );
    }

    [PeerFact(Need.Linux)]
    public void Scripts_work_through_symbolic_links()
    {
        foreach (var name in new[] { "barnabas", "test", "package", "bench/compare" })
        {
            var link = $"bin/{Path.GetFileName(name)}";
            File.CreateSymbolicLink(GetPath(link + "-first"), GetPath($"checkout/{name}"));
            File.CreateSymbolicLink(GetPath(link), Path.GetFileName(link) + "-first");
        }

        Assert.EndsWith("\"ready\": version\n", Run("bin/barnabas", "version"));
        Directory.CreateDirectory(GetPath("checkout/artifacts/test-runner"));
        Run("bin/test", "--only", "tests");
        Assert.Equal("dotnet artifacts/test-runner/Barnabas.TestRunner.dll --only tests", ReadCalls()[^1]);
        Assert.Contains("there is no package 'windows'", Run("bin/package", "windows"));
        Run("bin/compare");
        var project = GetPath("checkout/bench/Barnabas.Compare");
        Assert.Equal(2, ReadCalls().Count(call => call.Contains(project, StringComparison.Ordinal)));
        Assert.False(Directory.Exists(GetPath("bin/artifacts")));
    }

    [PeerFact(Need.Linux)]
    public void Benchmark_replaces_the_managed_program()
    {
        Build("");
        Run("checkout/bench/build");
        Assert.Contains("Native", ReadCalls()[1]);
    }

    [PeerTheory(Need.Linux)]
    [InlineData("Linux", "x86_64", "ldd (GNU libc) 2.36", "linux-x64")]
    [InlineData("Linux", "x86_64", "musl libc (x86_64)", "linux-musl-x64")]
    [InlineData("Linux", "aarch64", "ldd (GNU libc) 2.36", "linux-arm64")]
    [InlineData("Darwin", "arm64", "", "osx-arm64")]
    public void Launcher_builds_for_the_host_platform(string system, string machine, string library, string platform)
    {
        WriteScript("bin/uname", $"if [ \"$1\" = -s ]; then echo {system}; else echo {machine}; fi");
        WriteScript("bin/ldd", $"echo '{library}' >&2; exit 1");
        Build("native");
        Assert.Contains($"-r {platform} -p:Native=true", Assert.Single(ReadCalls()));
    }

    [PeerFact(Need.Linux)]
    public void Launcher_builds_native_symbols_only_on_request_and_then_keeps_that_program()
    {
        foreach (var symbols in new[] { "", "", "1", "1", "" })
        {
            Run([new("BARNABAS_BUILD", "native"), new("BARNABAS_SYMBOLS", symbols)], "checkout/barnabas", "version");
        }

        Assert.Equal([true, false], ReadCalls().Select(call => call.Contains("-p:NativeDebugSymbols=false ")));
    }

    [PeerFact(Need.Linux)]
    public void Launcher_falls_back_to_one_managed_build_when_native_build_fails()
    {
        Build("native");
        MakeStale();
        File.WriteAllText(GetPath("calls.no-native"), "");
        var first = Run("checkout/barnabas", "version");
        Assert.Contains("using a managed build because the Native AOT compiler failed", first);
        Assert.EndsWith("\"ready\": version\n", first);
        Assert.Equal("\"ready\": version\n", Run("checkout/barnabas", "version"));
        Assert.Equal(3, ReadCalls().Length);
        Assert.Contains("cannot build a native executable", Build("native"));
    }

    [PeerFact(Need.Linux)]
    public void Launcher_builds_the_managed_program_and_names_the_native_one_once()
    {
        Assert.Contains(NativeHint, Build(""));
        MakeStale();
        Assert.DoesNotContain(NativeHint, Build(""));
        Assert.Equal([false, false], ReadCalls().Select(call => call.Contains("Native", StringComparison.Ordinal)));
    }

    [PeerFact(Need.Linux)]
    public void Launcher_keeps_building_the_native_program_until_a_managed_build_is_requested()
    {
        Build("");
        Assert.Contains("building the native program", Build("native"));
        Assert.Equal("\"ready\": version\n", Build("managed"));
        foreach (var kind in (string[])["", "managed", ""])
        {
            MakeStale();
            Build(kind);
        }

        Assert.Equal([false, true, true, false, false], ReadCalls().Select(call => call.Contains("Native", StringComparison.Ordinal)));
    }

    [PeerFact(Need.Linux)]
    public void Unknown_kind_of_build_is_rejected() =>
        Assert.Equal("barnabas: BARNABAS_BUILD is 'nativ'; set it to native or managed, or unset it\n", Build("nativ"));

    [PeerFact(Need.Linux)]
    public void Managed_program_uses_the_runtime_of_the_dotnet_command()
    {
        Build("");
        WriteScript("checkout/artifacts/barnabas/barnabas", "echo \"$DOTNET_ROOT\"");
        Assert.Equal("/my sdk\n", Build(""));
        Assert.Equal("/other\n", Run([new("DOTNET_ROOT", "/other")], "checkout/barnabas"));
    }

    [PeerFact(Need.Linux)]
    public void Runtime_settings_of_the_build_do_not_reach_the_program()
    {
        Build("");
        WriteScript("checkout/artifacts/barnabas/barnabas", "echo \"gen0 '$DOTNET_GCgen0size'\"");
        WriteScript("bin/dotnet", """[ "$1" != publish ] || { echo "$DOTNET_GCgen0size" >"$CALLS"; cp -r artifacts/barnabas "$6"; }""");
        MakeStale();
        Assert.EndsWith("gen0 ''\n", Build(""));
        Assert.StartsWith("0x", Assert.Single(ReadCalls()));
    }

    [PeerFact(Need.Linux)]
    public void Lock_file_that_a_restore_rewrote_causes_no_build()
    {
        Build("");
        File.WriteAllText(GetPath("checkout/src/packages.lock.json"), "");
        File.SetLastWriteTimeUtc(GetPath("checkout/src/packages.lock.json"), DateTime.UtcNow.AddMinutes(1));
        Assert.Equal("\"ready\": version\n", Build(""));
    }

    [PeerFact(Need.Linux)]
    public void Package_builds_supported_targets_and_reports_the_others()
    {
        WritePackagingScripts(failing: "osx-x64");
        Assert.Equal(
            "package: cannot build linux-x64: it cannot be built on Linux aarch64\n",
            Run("checkout/package", "nuget", "linux-x64")
        );
        Assert.False(File.Exists(GetPath("calls")));

        var output = Run("checkout/package");
        Assert.Equal(
            ["nuget", "linux-arm64", "linux-musl-x64", "osx-arm64", "osx-x64", "win-x64", "win-arm64", "image", "deb", "chart"],
            ReadCalls()
        );
        Assert.Matches("^package: skipped linux-x64: .*\npackage: failed to build osx-x64: .*\n$", output);
    }

    [PeerFact(Need.Linux)]
    public void Image_and_Debian_package_share_one_archive_and_get_checksums()
    {
        WritePackagingScripts(failing: "none");
        Assert.Equal("", Run("checkout/package", "image", "chart", "deb"));
        Assert.Equal(["linux-arm64", "image", "deb", "chart"], ReadCalls());
        WriteScript("bin/verify", "cd checkout/artifacts/packages && LC_ALL=C sha256sum --check SHA256SUMS");
        Assert.Equal("a.deb: OK\na.tar: OK\na.tgz: OK\n", Run("bin/verify"));
    }

    [PeerFact(Need.Linux)]
    public void Earlier_archive_is_not_repackaged_after_a_failed_build()
    {
        WritePackagingScripts(failing: "linux-arm64");
        Assert.EndsWith("skipped deb: it needs the archive for linux-arm64\n", Run("checkout/package", "deb"));
        Assert.Equal(["linux-arm64"], ReadCalls());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Code_generator_is_built_for_the_host_when_cross_publishing()
    {
        // A RID-agnostic project does not inherit the runtime identifier of the project that references it. Otherwise the compiler could
        // not load the generator.
        string[] arguments = ["msbuild", Checkout.At("src/Barnabas.Messages.Generator"), "-getProperty:IsRidAgnostic"];
        using var process = Programs.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        Assert.Equal("true", process.StandardOutput.ReadToEnd().Trim());
        Assert.True(process.WaitForExit(Polling.Limit));
    }

    private void WritePackagingScripts(string failing)
    {
        Directory.CreateDirectory(GetPath("checkout/packaging"));
        WriteScript("checkout/packaging/archive.sh", $"echo $1 >>\"$CALLS\"; [ $1 != {failing} ]");
        foreach (var (name, file) in new[] { ("nuget", "a.nupkg"), ("image", "a.tar"), ("deb", "a.deb"), ("chart", "a.tgz") })
        {
            WriteScript($"checkout/packaging/{name}.sh", $"echo {name} | tee artifacts/packages/{file} >>\"$CALLS\"");
        }

        WriteScript("bin/uname", "echo Linux aarch64");
        Array.ForEach(["gcc", "dpkg-deb", "mmdebstrap", "fakeroot", "jq", "helm"], tool => WriteScript($"bin/{tool}", ""));
    }

    private string Build(string kind) => Run([new("BARNABAS_BUILD", kind)], "checkout/barnabas", "version");

    private void MakeStale() => File.SetLastWriteTimeUtc(GetPath("checkout/artifacts/barnabas/barnabas"), DateTime.UnixEpoch);

    private string GetPath(string path) => _folder.At(path);

    private string[] ReadCalls() => File.ReadAllLines(GetPath("calls"));

    private void WriteScript(string path, string text)
    {
        File.WriteAllText(GetPath(path), $"#!/bin/sh\n{text}\n");
        _folder.SetMode(path, 0x1C0);
    }

    /// <summary>Runs a script and returns its standard output and standard error, interleaved.</summary>
    private string Run(string script, params string[] arguments) => Run([], script, arguments);

    private string Run(KeyValuePair<string, string>[] environment, string script, params string[] arguments)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$0\" \"$@\" 2>&1", GetPath(script), .. arguments])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = _folder.Path,
        };
        start.Environment["PATH"] = $"{GetPath("bin")}:{start.Environment["PATH"]}";
        start.Environment["CALLS"] = GetPath("calls");
        start.Environment.Remove("BARNABAS_BUILD");
        start.Environment.Remove("DOTNET_ROOT");
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }

        using var process = Programs.Start(start);
        var output = process.StandardOutput.ReadToEnd();
        Assert.True(process.WaitForExit(Polling.Limit), output);
        return output;
    }
}
