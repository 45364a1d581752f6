using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Barnabas.Shared;

/// <summary>An external prerequisite of a test.</summary>
public enum Need
{
    /// <summary>Linux, for tests that are not portable.</summary>
    Linux,

    /// <summary>Unix file permissions.</summary>
    Unix,

    /// <summary>Linux on x64, where the broker sets the scheduling attributes of its threads.</summary>
    LinuxX64,

    /// <summary>Linux 6.12 or later on x64, where a thread can request a time slice.</summary>
    TimeSlices,

    /// <summary>A Linux kernel that reports per-thread scheduler statistics.</summary>
    SchedulerStatistics,

    /// <summary>The network namespace of <c>tests/isolate</c>, in which a test may use addresses and names other than loopback.</summary>
    PrivateNetwork,

    /// <summary>Root privileges.</summary>
    Root,

    /// <summary>Permission to mount an overlay file system, as containers use, on a temporary folder.</summary>
    Overlay,

    /// <summary>Permission to limit memory and CPU. See <see cref="ControlGroup"/>.</summary>
    ControlGroups,

    /// <summary>The executable, built with Native AOT.</summary>
    NativeProgram,

    /// <summary>Apache Kafka 4.3 and Java. See <see cref="ApacheKafka"/>.</summary>
    Kafka,

    /// <summary>Apache Kafka 4.4 and Java.</summary>
    Kafka44,

    /// <summary>Kafka Streams 4.3 with RocksDB, and Apache Kafka 4.3.</summary>
    KafkaStreams,

    /// <summary>The load generator kbench, which embeds the Go client franz-go.</summary>
    Kbench,

    /// <summary>The kcat command.</summary>
    Kcat,

    /// <summary>Debian's Python module confluent_kafka.</summary>
    ConfluentPython,

    /// <summary>Debian's Python module kafka.</summary>
    KafkaPython,

    /// <summary>Node.js with the packages of tests/Barnabas.Conformance/clients/node.</summary>
    Node,

    /// <summary>Chromium, and Node.js with the packages of tests/Browser.</summary>
    Browser,

    /// <summary>Wine for 64-bit programs.</summary>
    Wine,

    /// <summary>The mkfs.xfs command.</summary>
    Xfs,

    /// <summary>The strace command.</summary>
    Strace,

    /// <summary>A native executable and QEMU user mode, to emulate a CPU with a minimal instruction set.</summary>
    OldProcessor,

    /// <summary>The prometheus and promtool commands.</summary>
    Prometheus,

    /// <summary>Helm, in artifacts/kubernetes.</summary>
    Helm,

    /// <summary>Helm, kubectl, etcd and the servers of Kubernetes, in artifacts/kubernetes.</summary>
    Kubernetes,

    /// <summary>The dpkg-query command, whose file lists serve as realistic input.</summary>
    DpkgQuery,

    /// <summary>The archive from <c>./package linux-arm64</c>, and qemu-aarch64 with the arm64 C library.</summary>
    Arm64,

    /// <summary>Root on Linux on x64, and the programs that build, inspect and run the image and the Debian package.</summary>
    PackageTools,

    /// <summary>The shellcheck command.</summary>
    ShellCheck,

    /// <summary>The actionlint command.</summary>
    Actionlint,

    /// <summary>The flake8 and mypy commands.</summary>
    PythonCheckers,

    /// <summary>The systemd-analyze command and libseccomp, to build the system call filter of a systemd unit.</summary>
    SystemCallFilter,

    /// <summary>The git history, back to the releases that tests run.</summary>
    ReleaseHistory,

    /// <summary>The PostgreSQL server and psql. See <see cref="PostgreSqlServer"/>.</summary>
    PostgreSql,

    /// <summary>The MariaDB server and client. See <see cref="MySqlServer"/>.</summary>
    MariaDb,

    /// <summary>The MySQL server, and MariaDB's client. See <see cref="MySqlServer"/>.</summary>
    MySql,

    /// <summary>The SeaweedFS server. See <see cref="S3Server"/>.</summary>
    S3,

    /// <summary>The jars of Debezium 3.3, and Apache Kafka 4.3. See <see cref="DebeziumWorker"/>.</summary>
    Debezium,

    /// <summary>The long run before a release. It has the slowest tests, and those that need a build that no other test uses.</summary>
    LongRun,
}

/// <summary>Checks which prerequisites are available.</summary>
public static class Needs
{
    /// <summary>The last release, from which clusters must upgrade.</summary>
    public const string ReleasedCommit = "5dea5545";

    /// <summary>The last release without the shared journal.</summary>
    public const string CommitBeforeJournal = "1210598";

    private const string DebianModules = "/usr/lib/python3/dist-packages";
    private static readonly bool IsSdkOnly = Environment.GetEnvironmentVariable("BARNABAS_SDK_ONLY") == "1";
    private static readonly Lazy<bool> CanOverlay = new(TryOverlay);
    private static readonly Lazy<bool> HasReleaseHistory = new(() =>
        IsOnPath("git") && Succeeds("git", "-C", Checkout.Root, "cat-file", "-e", $"{CommitBeforeJournal}^{{commit}}")
    );

    /// <summary>
    /// Returns the reason to skip a test, or null if all its needs are met. With BARNABAS_REQUIRE_CLIENTS=1, an installable client counts
    /// as available, so that its tests fail instead of being skipped.
    /// </summary>
    public static string? GetSkipReason(IEnumerable<Need> needs)
    {
        var required = Environment.GetEnvironmentVariable("BARNABAS_REQUIRE_CLIENTS") == "1";
        foreach (var need in needs)
        {
            if (IsSdkOnly && !IsPlatform(need))
            {
                return "needs more than the .NET SDK: ./test --full";
            }

            if (!IsMet(need) && !(required && IsInstallable(need)))
            {
                return DescribeNeed(need);
            }
        }

        return null;
    }

    /// <summary>Skips the running test unless the need is met.</summary>
    public static void Require(Need need)
    {
        if (GetSkipReason([need]) is { } reason)
        {
            Assert.Skip(reason);
        }
    }

    /// <summary>Returns the value if the need is met, and skips the running test otherwise.</summary>
    public static T Require<T>(T value, Need need)
    {
        Require(need);
        return value;
    }

    private static bool IsPlatform(Need need) =>
        need is Need.Linux or Need.Unix or Need.LinuxX64 or Need.TimeSlices or Need.SchedulerStatistics or Need.PrivateNetwork;

    private static bool IsInstallable(Need need) =>
        need
            is Need.Kcat
                or Need.ConfluentPython
                or Need.KafkaPython
                or Need.Node
                or Need.Wine
                or Need.Xfs
                or Need.Strace
                or Need.OldProcessor
                or Need.Prometheus
                or Need.ShellCheck
                or Need.PythonCheckers
                or Need.PostgreSql
                or Need.MariaDb
                or Need.Browser;

    private static bool IsMet(Need need) =>
        need switch
        {
            Need.Linux => OperatingSystem.IsLinux(),
            Need.Unix => !OperatingSystem.IsWindows(),
            Need.LinuxX64 => OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64,
            Need.TimeSlices => IsMet(Need.LinuxX64) && Environment.OSVersion.Version >= new Version(6, 12),
            Need.SchedulerStatistics => File.Exists("/proc/thread-self/schedstat"),
            Need.PrivateNetwork => Environment.GetEnvironmentVariable("BARNABAS_PRIVATE_NETWORK") == "1",
            Need.Root => Environment.IsPrivilegedProcess,
            Need.Overlay => CanOverlay.Value,
            Need.ControlGroups => ControlGroup.CanCreate("memory") && ControlGroup.CanCreate("cpu"),
            Need.NativeProgram => File.Exists(Checkout.ProgramPath) && !File.Exists(Checkout.ProgramPath + ".dll"),
            Need.Kafka => ApacheKafka.Has43 && IsOnPath("java"),
            Need.Kafka44 => ApacheKafka.Has44 && IsOnPath("java"),
            Need.KafkaStreams => IsMet(Need.Kafka) && ApacheKafka.HasStreams,
            Need.Kbench => File.Exists(Kbench.Find()),
            Need.Kcat => IsOnPath("kcat"),
            Need.ConfluentPython => Directory.Exists(Path.Combine(DebianModules, "confluent_kafka")),
            Need.KafkaPython => Directory.Exists(Path.Combine(DebianModules, "kafka")),
            Need.Node => IsOnPath("node") && Directory.Exists(Checkout.At("tests/Barnabas.Conformance/clients/node/node_modules")),
            Need.Browser => IsOnPath("node") && IsOnPath("chromium") && Directory.Exists(Checkout.At("tests/Browser/node_modules")),
            Need.Wine => IsMet(Need.LinuxX64) && IsOnPath("wine") && IsOnPath("wineserver"),
            Need.Xfs => IsOnPath("mkfs.xfs"),
            Need.Strace => IsOnPath("strace"),
            Need.OldProcessor => IsOnPath("qemu-x86_64") && IsMet(Need.NativeProgram),
            Need.Prometheus => IsOnPath("prometheus") && IsOnPath("promtool"),
            Need.Helm => File.Exists(Checkout.At("artifacts/kubernetes/bin/helm")),
            Need.Kubernetes => IsMet(Need.Helm) && File.Exists(Checkout.At("artifacts/kubernetes/bin/kube-apiserver")),
            Need.DpkgQuery => IsOnPath("dpkg-query"),
            Need.Arm64 => Directory.Exists(Checkout.At("artifacts/packages"))
                && Directory.EnumerateFiles(Checkout.At("artifacts/packages"), "*-linux-arm64.tar.gz").Any()
                && IsOnPath("qemu-aarch64")
                && Directory.Exists("/usr/aarch64-linux-gnu/lib"),
            Need.PackageTools => IsMet(Need.LinuxX64)
                && IsMet(Need.Root)
                && Directory.Exists(Path.Combine(DebianModules, "yaml"))
                && "mmdebstrap umoci runc skopeo socat curl ip lintian man zsh fish".Split(' ').All(IsOnPath),
            Need.ShellCheck => IsOnPath("shellcheck"),
            Need.Actionlint => IsOnPath("actionlint"),
            Need.PythonCheckers => IsOnPath("flake8") && IsOnPath("mypy"),
            Need.SystemCallFilter => IsOnPath("systemd-analyze") && NativeLibrary.TryLoad("libseccomp.so.2", out _),
            Need.ReleaseHistory => HasReleaseHistory.Value,
            Need.PostgreSql => IsMet(Need.Unix) && PostgreSqlServer.FindPrograms() is not null,
            Need.MariaDb => IsMet(Need.Unix) && MySqlServer.FindProgram(MySqlFlavor.MariaDb) is not null,
            Need.MySql => IsMet(Need.Unix) && MySqlServer.FindProgram(MySqlFlavor.MySql) is not null,
            Need.S3 => File.Exists(S3Server.ProgramPath),
            Need.Debezium => IsMet(Need.Unix) && IsMet(Need.Kafka) && DebeziumWorker.FindJars() is not null,
            Need.LongRun => Environment.GetEnvironmentVariable("BARNABAS_LONG") == "1",
            _ => throw new ArgumentOutOfRangeException(nameof(need), need, "unknown need"),
        };

    // Each reason includes the command that enables its tests. ./test prints each reason once, with the number of skipped tests.
    private static string DescribeNeed(Need need) =>
        need switch
        {
            Need.Linux => "runs on Linux only",
            Need.Unix => "needs Unix file permissions",
            Need.LinuxX64 => "runs on Linux on x64 only",
            Need.TimeSlices => "needs Linux 6.12 or later on x64",
            Need.SchedulerStatistics => "needs a Linux kernel that provides /proc/thread-self/schedstat",
            Need.PrivateNetwork => "needs a network namespace: ./test on Linux with iproute2, as root or with user namespaces",
            Need.Actionlint => "needs actionlint: sudo ./test --install-clients with micromamba",
            Need.Root => "needs root: sudo ./test --full",
            Need.ControlGroups => "needs root, and the memory and CPU controllers of cgroup v1: sudo ./test --long",
            Need.Overlay => "needs root and permission to mount an overlay file system: sudo ./test --full",
            Need.NativeProgram => "needs the native executable, which requires gcc or clang: BARNABAS_BUILD=native ./barnabas version",
            Need.Kafka or Need.KafkaStreams =>
                "needs a JDK 17 or later and an unpacked download of Apache Kafka 4.3: KAFKA_HOME=DIRECTORY ./test --full",
            Need.Kafka44 => "needs a JDK 17 or later and an unpacked download of Apache Kafka 4.4: KAFKA44_HOME=DIRECTORY ./test --full",
            Need.Kbench => "needs kbench, a load generator with franz-go that is not part of this repository: KBENCH=PATH ./test --full",
            Need.OldProcessor => "needs qemu-user and the native executable, which requires gcc or clang: sudo ./test --install-clients",
            Need.PackageTools => "needs root, runc and other tools on Debian on x64: sudo ./test --long --install-clients",
            Need.Helm => "needs Helm: sudo ./test --install-clients with micromamba",
            Need.Kubernetes => "needs Helm and Kubernetes: sudo ./test --long --install-clients with micromamba",
            Need.DpkgQuery => "runs on Debian and its derivatives only",
            Need.Arm64 => "needs qemu-user, gcc-aarch64-linux-gnu and the archive for linux-arm64: ./package linux-arm64",
            Need.SystemCallFilter => "needs systemd-analyze and libseccomp: sudo apt-get install systemd libseccomp2",
            Need.ReleaseHistory => $"needs the git history back to the released commit {CommitBeforeJournal}: git fetch --unshallow",
            Need.PostgreSql => "needs PostgreSQL: sudo ./test --install-clients",
            Need.S3 => "needs SeaweedFS: sudo ./test --install-clients with micromamba, or SEAWEEDFS_HOME=DIRECTORY ./test --full",
            Need.MariaDb => "needs MariaDB: sudo ./test --install-clients",
            Need.MySql => "needs MySQL 8.4 and MariaDB's client: sudo ./test --install-clients with micromamba, "
                + "or MYSQL_HOME=DIRECTORY ./test --full",
            Need.Debezium =>
                "needs Kafka 4.3 and the jars of Debezium 3.3 for MariaDB and PostgreSQL: DEBEZIUM_HOME=DIRECTORY ./test --full",
            Need.LongRun => "is among the slowest tests, or builds the NuGet packages or an old release: ./test --long",
            _ => "needs third-party clients or tools: sudo ./test --install-clients",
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
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess || !IsOnPath("mount"))
        {
            return false;
        }

        // The mount is in a private namespace that ends with the command.
        const string Script = "cd \"$0\" && mkdir l u w m && mount -t overlay overlay -o lowerdir=l,upperdir=u,workdir=w m";
        var folder = Directory.CreateTempSubdirectory("barnabas-overlay-").FullName;
        var isMounted = Succeeds("unshare", "-m", "sh", "-c", Script, folder);
        Directory.Delete(folder, recursive: true);
        return isMounted;
    }

    private static bool IsOnPath(string command) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Any(folder => folder.Length > 0 && File.Exists(Path.Combine(folder, command)));
}
