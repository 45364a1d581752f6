using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// A JVM that runs Workload.java or Totals.java of clients/java/workload, which document their commands. The clients check their own
/// results, and end the JVM if one fails. Owned by a test.
/// </summary>
internal sealed class WorkloadProcess : IDisposable
{
    /// <summary>The input topic, and the ID of the Kafka Streams application.</summary>
    public const string Topic = "numbers",
        Application = "totals";

    /// <summary>The partition count of <see cref="Topic"/>.</summary>
    public const int Partitions = 9;

    private readonly TempFolder _state = new();
    private readonly ChildProcess _process;
    private int _commands;

    /// <summary>Starts the JVM. RocksDB unpacks its library into the temporary folder, which a killed JVM would not clean up.</summary>
    public WorkloadProcess(JavaProgram program, string mainClass, string bootstrap) =>
        _process = program.Start(ApacheKafka.LogOption, $"-Djava.io.tmpdir={_state.Path}", mainClass, bootstrap, _state.At("streams"));

    /// <summary>Compiles the clients.</summary>
    public static JavaProgram Compile() => new("workload", ApacheKafka.StreamsClassPath);

    /// <summary>Creates the topics on three brokers. Each broker is the preferred leader of three consecutive input partitions.</summary>
    public static Task CreateTopicsAsync(Admin admin)
    {
        IReadOnlyList<int>[] replicas =
        [
            .. Enumerable
                .Range(0, Partitions)
                .Select(partition => Enumerable.Range(partition / 3, 3).Select(index => (index % 3) + 1).ToArray()),
        ];
        return admin.Topics.CreateAsync([
            new NewTopic(Topic) { ReplicaAssignment = replicas },
            new NewTopic("copies") { ReplicaAssignment = replicas },
            new NewTopic("totals", 3, 3),
        ]);
    }

    /// <summary>Sends a command without waiting for it.</summary>
    public void Send(string command)
    {
        _commands++;
        try
        {
            _process.WriteLine(command);
        }
        catch (IOException)
        {
            Assert.Fail(DescribeFailure(command));
        }
    }

    /// <summary>Sends a command, and waits until all commands are done. Fails the test if a client has failed.</summary>
    public void Run(string command)
    {
        Send(command);
        Assert.True(Polling.Retry(IsDone, isDone => !isDone && !_process.HasExited), DescribeFailure(command));
    }

    /// <summary>Kills the JVM with SIGKILL.</summary>
    public void Dispose()
    {
        _process.Dispose();
        _state.Dispose();
    }

    private bool IsDone() => _process.Output.Split('\n').Count(line => line == "done") == _commands;

    private string DescribeFailure(string command)
    {
        var exit = _process.HasExited ? $"the clients exited with {_process.WaitForExit()}" : "the clients did not finish";
        return $"{command}: {exit}\n{string.Join('\n', _process.Errors.Split('\n').TakeLast(60))}";
    }
}
