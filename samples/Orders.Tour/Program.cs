using Barnabas.Client;
using Orders.Tour;
using Orders.Tour.Hosting;
using Orders.Tour.Steps;

if (args is not ([] or ["--exit"]) || Environment.GetEnvironmentVariable("BARNABAS_PROGRAM") is not { Length: > 0 } program)
{
    Narrator.Fail("start the tour with samples/tour, or set BARNABAS_PROGRAM to the barnabas executable. The only option is --exit.");
    return 2;
}

using var signals = new StopSignals();
var hasPassed = false;
try
{
    using var cluster = new LocalCluster(program);

    // A signal does not wait for the clients to close, because the cluster and its data are about to be removed.
    await RunAsync(cluster, signals.Token).WaitAsync(signals.Token);
}
catch (Exception) when (signals.Token.IsCancellationRequested)
{
    // Ctrl-C also reaches the nodes, so a step can fail before it notices the cancellation.
}
catch (Exception error)
{
    var isExpected = error is TourException or BarnabasException or IOException or UnauthorizedAccessException;
    Narrator.Fail(isExpected ? error.Message : error.ToString());
    return 1;
}

Narrator.Finish("The nodes are stopped, and their data is deleted.");
return hasPassed ? 0 : signals.ExitCode;

async Task RunAsync(LocalCluster cluster, CancellationToken stop)
{
    var servers = cluster.BootstrapServers;
    var ledger = new OrderLedger();
    await RunStepAsync("Starting three nodes", cluster.StartAsync, stop);
    await RunStepAsync(
        "1. Keyed orders are handled concurrently and in order",
        token => KeyedOrders.RunAsync(servers, ledger, token),
        stop
    );
    await RunStepAsync("2. A delayed message cancels an unpaid order", token => DelayedCancellation.RunAsync(servers, token), stop);
    await RunStepAsync("3. A half message follows a local transaction", token => HalfMessages.RunAsync(servers, token), stop);
    await RunStepAsync("4. A share group is a work queue", token => WorkQueue.RunAsync(servers, token), stop);
    await RunStepAsync("5. A node is killed while orders flow", token => NodeFailure.RunAsync(cluster, ledger, token), stop);
    hasPassed = true;
    Narrator.Heading("PASSED: no acknowledged order was lost, and each customer's orders stayed in order.");
    if (args is not ["--exit"])
    {
        Narrator.Heading($"Open the web console at {cluster.ConsoleUrl}");
        Narrator.Say($"Orders continue to flow. Kafka clients can connect to {servers}.");
        Narrator.Say("Press Ctrl-C to stop the nodes and delete their data.");
        await LiveTraffic.RunAsync(servers, ledger.Acknowledged.Max(order => order.Number) + 1, stop);
    }
}

static async Task RunStepAsync(string title, Func<CancellationToken, Task> step, CancellationToken stop)
{
    var limit = TimeSpan.FromMinutes(3);
    using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
    deadline.CancelAfter(limit);
    Narrator.Heading(title);
    try
    {
        await step(deadline.Token);
    }
    catch (OperationCanceledException) when (!stop.IsCancellationRequested)
    {
        throw new TourException($"the step \"{title}\" did not finish within {limit.TotalMinutes} minutes.");
    }
}
