using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Barnabas.Shared;

/// <summary>Something outside the repository that a test cannot run without.</summary>
public enum Need
{
    /// <summary>Linux, for what is not portable.</summary>
    Linux,

    /// <summary>Unix file permissions.</summary>
    Unix,

    /// <summary>Linux on x64, where the broker sets the scheduling attributes of its threads.</summary>
    LinuxX64,

    /// <summary>Linux 6.12 or later on x64, where a thread can request a time slice.</summary>
    TimeSlices,

    /// <summary>A Linux kernel that reports per-thread scheduler statistics.</summary>
    SchedulerStatistics,

    /// <summary>The rights of root.</summary>
    Root,

    /// <summary>To mount a layered file system, as containers have it, over a temporary folder.</summary>
    Overlay,

    /// <summary>The built program (<c>./barnabas version</c> builds it).</summary>
    Program,

    /// <summary>The built program, as machine code.</summary>
    NativeProgram,

    /// <summary>Apache Kafka 4.3, with Java: see <see cref="ApacheKafka"/>.</summary>
    Peer,

    /// <summary>Apache Kafka 4.4, with Java.</summary>
    Peer44,

    /// <summary>The tools in <c>../shared/tools</c>, with Java.</summary>
    Tools,

    /// <summary>The command kcat.</summary>
    Kcat,

    /// <summary>The Python module confluent_kafka of the Debian packages.</summary>
    ConfluentPython,

    /// <summary>The Python module kafka of the Debian packages.</summary>
    KafkaPython,

    /// <summary>Node.js with the packages of tests/Barnabas.Conformance/clients/node.</summary>
    Node,

    /// <summary>The command strace.</summary>
    Strace,

    /// <summary>To run the program on an emulated processor that has few instructions: a native program, and qemu's user mode.</summary>
    OldProcessor,

    /// <summary>The commands prometheus and promtool.</summary>
    Prometheus,

    /// <summary>The command dpkg-query, for file lists as real input.</summary>
    DpkgQuery,

    /// <summary>The archive for linux-arm64, which <c>./package linux-arm64</c> builds, and qemu-aarch64 with the C library to run it.</summary>
    Arm64,

    /// <summary>The command shellcheck.</summary>
    ShellCheck,

    /// <summary>The command systemd-analyze and libseccomp, to build the system call filter of a systemd unit.</summary>
    SystemCallFilter,

    /// <summary>The git history, back to the last release.</summary>
    ReleaseHistory,
}

/// <summary>Decides, once per process, what of <see cref="Need"/> is there.</summary>
public static class Needs
{
    /// <summary>The last release, from which clusters must upgrade.</summary>
    public const string ReleasedCommit = "1210598";

    private const string DebianModules = "/usr/lib/python3/dist-packages";
    private static readonly Lazy<bool> CanOverlay = new(TryOverlay);
    private static readonly Lazy<bool> HasReleaseHistory =
        new(() => OnPath("git") && Succeeds("git", "-C", Checkout.Root, "cat-file", "-e", $"{ReleasedCommit}^{{commit}}"));

    /// <summary>
    /// The reason to skip a test that has these needs, or null when all are met. Where BARNABAS_REQUIRE_CLIENTS=1 a client that a
    /// registry offers counts as there, so that its test runs and fails instead of being skipped.
    /// </summary>
    public static string? Missing(IEnumerable<Need> needs)
    {
        var required = Environment.GetEnvironmentVariable("BARNABAS_REQUIRE_CLIENTS") == "1";
        foreach (var need in needs)
        {
            if (!IsMet(need) && !(required && IsInstallable(need)))
            {
                return Reason(need);
            }
        }

        return null;
    }

    /// <summary>Skips the running test unless the need is met.</summary>
    /// <exception cref="MissingNeedException">The need is not met.</exception>
    public static void Require(Need need)
    {
        if (Missing([need]) is { } reason)
        {
            throw new MissingNeedException(reason);
        }
    }

    /// <summary>Returns a value that is only usable where the need is met; elsewhere it skips the running test.</summary>
    public static T Require<T>(T value, Need need)
    {
        Require(need);
        return value;
    }

    private static bool IsInstallable(Need need) =>
        need is Need.Kcat or Need.ConfluentPython or Need.KafkaPython or Need.Node or Need.Strace or Need.OldProcessor
            or Need.Prometheus or Need.ShellCheck;

    private static bool IsMet(Need need) => need switch
    {
        Need.Linux => OperatingSystem.IsLinux(),
        Need.Unix => !OperatingSystem.IsWindows(),
        Need.LinuxX64 => OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64,
        Need.TimeSlices => IsMet(Need.LinuxX64) && Environment.OSVersion.Version >= new Version(6, 12),
        Need.SchedulerStatistics => File.Exists("/proc/thread-self/schedstat"),
        Need.Root => Environment.IsPrivilegedProcess,
        Need.Overlay => CanOverlay.Value,
        Need.Program => File.Exists(Checkout.Program),
        Need.NativeProgram => File.Exists(Checkout.Program) && !File.Exists(Checkout.Program + ".dll"),
        Need.Peer => ApacheKafka.Has43 && OnPath("java"),
        Need.Peer44 => ApacheKafka.Has44 && OnPath("java"),
        Need.Tools => Directory.Exists(Path.Combine(SharedTools.Folder, "tools")) && OnPath("java"),
        Need.Kcat => OnPath("kcat"),
        Need.ConfluentPython => Directory.Exists(Path.Combine(DebianModules, "confluent_kafka")),
        Need.KafkaPython => Directory.Exists(Path.Combine(DebianModules, "kafka")),
        Need.Node => OnPath("node") && Directory.Exists(Checkout.At("tests/Barnabas.Conformance/clients/node/node_modules")),
        Need.Strace => OnPath("strace"),
        Need.OldProcessor => OnPath("qemu-x86_64") && IsMet(Need.NativeProgram),
        Need.Prometheus => OnPath("prometheus") && OnPath("promtool"),
        Need.DpkgQuery => OnPath("dpkg-query"),
        Need.Arm64 => Directory.Exists(Checkout.At("artifacts/packages"))
            && Directory.EnumerateFiles(Checkout.At("artifacts/packages"), "*-linux-arm64.tar.gz").Any()
            && OnPath("qemu-aarch64") && Directory.Exists("/usr/aarch64-linux-gnu/lib"),
        Need.ShellCheck => OnPath("shellcheck"),
        Need.SystemCallFilter => OnPath("systemd-analyze") && NativeLibrary.TryLoad("libseccomp.so.2", out _),
        Need.ReleaseHistory => HasReleaseHistory.Value,
        _ => throw new ArgumentOutOfRangeException(nameof(need), need, "no such need"),
    };

    // Each reason includes the command that enables its tests: ./test prints it once, with their number.
    private static string Reason(Need need) => need switch
    {
        Need.Linux => "runs on Linux only",
        Need.Unix => "needs Unix file permissions",
        Need.LinuxX64 => "runs on Linux on x64 only",
        Need.TimeSlices => "needs Linux 6.12 or later on x64",
        Need.SchedulerStatistics => "needs a Linux kernel that provides /proc/thread-self/schedstat",
        Need.Root => "needs root: sudo ./test",
        Need.Overlay => "needs root and permission to mount an overlay file system: sudo ./test",
        Need.Program => "needs the built program: ./barnabas version",
        Need.NativeProgram => "needs the native program, which takes gcc or clang: BARNABAS_BUILD=native ./barnabas version",
        Need.Peer => "needs a JDK 17 or later and an unpacked download of Apache Kafka 4.3: KAFKA_HOME=DIRECTORY ./test",
        Need.Peer44 => "needs a JDK 17 or later and an unpacked download of Apache Kafka 4.4: KAFKA_4_4_HOME=DIRECTORY ./test",
        Need.Tools => "needs Java and the maintainers' load and wire tools in ../shared/tools, which are not published",
        Need.OldProcessor => "needs qemu-user and the native program, which takes gcc or clang: sudo ./test --install-clients",
        Need.DpkgQuery => "runs on Debian and its derivatives only",
        Need.Arm64 => "needs qemu-user, gcc-aarch64-linux-gnu and the archive for linux-arm64: ./package linux-arm64",
        Need.SystemCallFilter => "needs systemd-analyze and libseccomp: sudo apt-get install systemd libseccomp2",
        Need.ReleaseHistory => $"needs the git history back to the released commit {ReleasedCommit}: git fetch --unshallow",
        _ => "needs foreign clients or tools: sudo ./test --install-clients",
    };

    private static bool Succeeds(string program, params string[] arguments)
    {
        using var process = Programs.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true });
        process.StandardError.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0;
    }

    private static bool TryOverlay()
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess || !OnPath("mount"))
        {
            return false;
        }

        // In a name space of mounts that ends with the command.
        const string Script = "cd \"$0\" && mkdir l u w m && mount -t overlay overlay -o lowerdir=l,upperdir=u,workdir=w m";
        var folder = Directory.CreateTempSubdirectory("barnabas-overlay-").FullName;
        var isMounted = Succeeds("unshare", "-m", "sh", "-c", Script, folder);
        Directory.Delete(folder, recursive: true);
        return isMounted;
    }

    private static bool OnPath(string command) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => folder.Length > 0 && File.Exists(Path.Combine(folder, command)));
}
