namespace Barnabas.Compare.Workloads.Capture;

/// <summary>A MariaDB or PostgreSQL server on loopback with one table, whose IDs count from 1. Owned by the main thread.</summary>
internal sealed class Database(bool isPostgres) : IDisposable
{
    public const string Table = "shop.orders0";

    // PostgreSQL does not run as root, and its user may have no access to the checkout.
    private readonly string _folder = Directory.CreateTempSubdirectory("barnabas-compare-").FullName;
    private ChildProcess? _server;
    private string[] _client = [];

    public bool IsPostgres => isPostgres;

    public int Port { get; } = FreePorts.Take();

    public string User => isPostgres ? "postgres" : "root";

    public long Rows { get; private set; }

    /// <exception cref="NotSupportedException">The server is not installed.</exception>
    public void Start()
    {
        _server = new ChildProcess(isPostgres ? InstallPostgres() : InstallMariaDb(), _folder);
        Wait.Until("the database accepts connections", IsReady, intervalSeconds: 0.2);
        Execute(
            $"CREATE SCHEMA shop; CREATE TABLE {Table} (id BIGINT PRIMARY KEY, customer INT, status VARCHAR(16), "
                + $"amount DECIMAL(12,2), created {(isPostgres ? "TIMESTAMP" : "DATETIME")}(6), note VARCHAR(100));"
        );
    }

    /// <summary>Commits transactions of equal size.</summary>
    public void Insert(int transactions, int rowsEach) =>
        Execute(
            string.Concat(Enumerable.Range(0, transactions).Select(_ => CreateInsert(rowsEach, "a note of forty characters for each row.")))
        );

    /// <summary>Commits single rows at a fixed rate. The note of each is the time at which it was due.</summary>
    public void InsertSteadily(int rows, int rowsPerSecond)
    {
        using var client = new ChildProcess(_client, _folder, mayExit: true);
        for (var (row, dueNs) = (0, Linux.NowNs); row < rows; row++, dueNs += 1_000_000_000 / rowsPerSecond)
        {
            Linux.SleepUntil(dueNs);
            client.Input.Write(CreateInsert(1, $"{dueNs}"));
        }

        if (client.WaitForExit() != 0)
        {
            throw new InvalidOperationException($"the database rejected a row: {client.RecentOutput}");
        }
    }

    public void Dispose()
    {
        _server?.Stop();
        _server?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static string Find(string program)
    {
        const string Versions = "/usr/lib/postgresql";
        var debian = (Directory.Exists(Versions) ? Directory.GetDirectories(Versions) : []).OrderDescending().Select(path => $"{path}/bin");
        return debian
            .Concat($"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin".Split(':'))
            .Select(folder => Path.Combine(folder, program))
            .FirstOrDefault(File.Exists)
            ?? throw new NotSupportedException($"{program} is not installed. ./test --install-clients installs the databases.");
    }

    // Returns the server's command.
    private string[] InstallMariaDb()
    {
        string[] common =
        [
            "--no-defaults",
            $"--datadir={_folder}/data",
            .. Environment.IsPrivilegedProcess ? ["--user=root"] : (string[])[],
        ];
        _client = [Find("mariadb"), "--no-defaults", $"--user={User}", $"--socket={_folder}/socket", "--database=mysql"];
        ChildProcess.Run(
            [Find("mariadb-install-db"), .. common, "--auth-root-authentication-method=normal", "--skip-name-resolve"],
            _folder
        );
        return
        [
            Find("mariadbd"),
            .. common,
            "--bind-address=127.0.0.1",
            $"--port={Port}",
            $"--socket={_folder}/socket",
            "--server-id=1",
            "--log-bin=binlog",
            "--binlog-format=ROW",
            "--binlog-row-metadata=FULL",
            "--innodb-flush-log-at-trx-commit=2",
        ];
    }

    // Returns the server's command.
    private string[] InstallPostgres()
    {
        string[] launcher = [],
            install = [Find("initdb"), "-D", "data", "-U", User, "-E", "UTF8", "--no-sync", "--auth=trust"];
        _client = [Find("psql"), "-h", _folder, "-p", $"{Port}", "-U", User, "-Xq", "-v", "ON_ERROR_STOP=1"];
        if (Environment.IsPrivilegedProcess)
        {
            launcher = ["setpriv", $"--reuid={User}", $"--regid={User}", "--init-groups"];
            ChildProcess.Run(["chown", User, _folder], _folder);
        }

        ChildProcess.Run([.. launcher, .. install], _folder);
        return
        [
            .. launcher,
            Find("postgres"),
            "-D",
            "data",
            "-h",
            "127.0.0.1",
            "-p",
            $"{Port}",
            "-k",
            _folder,
            "-F",
            "--wal_level=logical",
            "--dynamic_shared_memory_type=mmap",
        ];
    }

    private bool IsReady()
    {
        using var client = new ChildProcess(_client, _folder, mayExit: true);
        return client.WaitForExit() == 0;
    }

    private void Execute(string sql) => ChildProcess.Run(_client, _folder, sql);

    private string CreateInsert(int count, string note)
    {
        var first = Rows + 1;
        Rows += count;
        return $"INSERT INTO {Table} SELECT seq, seq % 1000, 'paid', seq % 100000 / 100.0, '2026-01-31 10:00:00.123456', '{note}' "
            + $"FROM {(isPostgres ? $"generate_series({first}::bigint, {Rows}) seq" : $"seq_{first}_to_{Rows}")};\n";
    }
}
