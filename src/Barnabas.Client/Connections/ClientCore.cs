using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// The base of a producer, consumer or admin client: one loop that owns all client state, and the connections to brokers. Created and
/// disposed by one caller. Its members are owned by the loop, unless documented otherwise.
/// </summary>
internal sealed class ClientCore : IAsyncDisposable
{
    private readonly HomeThread _home;

    /// <summary>Starts the loop, without connecting.</summary>
    public ClientCore(ConnectionSettings settings, bool makesTopics = false)
    {
        Settings = settings;
        _home = new HomeThread($"barnabas {settings.ClientId}");
        Endpoints = new Endpoints(Loop, settings, new OverdueWatch(this));
        Metadata = new Metadata(this) { MakesTopics = makesTopics };
        Coordinators = new Coordinators(this);
    }

    /// <summary>The client's loop. Safe on any thread.</summary>
    public Loop Loop => _home.Loop;

    /// <summary>The connection settings. Safe on any thread.</summary>
    public ConnectionSettings Settings { get; }

    public Endpoints Endpoints { get; }

    public Metadata Metadata { get; }

    public Coordinators Coordinators { get; }

    /// <summary>The incomplete requests, which are failed on disposal so that no caller waits forever.</summary>
    public HashSet<IOpenAsk> OpenAsks { get; } = [];

    /// <summary>The failure for all requests after disposal; null before.</summary>
    public CallFault? End { get; private set; }

    /// <summary>Returns the backoff, with jitter, after this many failed attempts.</summary>
    public long RestMs(int attempts) =>
        Backoff.Ms(Settings.RetryBackoffMs, Settings.MaxBackoffMs, attempts);

    /// <summary>Runs an action on the loop, inline if the loop is idle. Call it from any thread outside the loop.</summary>
    public void Run(Action action) => Loop.PostOrRun(new ActionTask(action));

    /// <summary>Runs a function on the loop, and returns its result or its exception to an application thread.</summary>
    public Task<T> CallAsync<T>(Func<T> call)
    {
        var called = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Run(() =>
        {
            try
            {
                called.SetResult(call());
            }
            catch (Exception error) when (error is not CheckFailedException)
            {
                called.SetException(error);
            }
        });
        return called.Task;
    }

    /// <summary>Runs an <see cref="Ask{TResponse}"/> from any thread, and returns its response.</summary>
    /// <exception cref="BarnabasException">The request timed out, or <paramref name="judge"/> found an error in the response.</exception>
    public async Task<TResponse> AskAsync<TResponse>(
        Target target, Func<short, IMessage> request, Func<TResponse, ErrorCode> judge, long limitMs, CancellationToken cancel,
        short highestVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse>
    {
        cancel.ThrowIfCancellationRequested();
        var answered = new TaskCompletionSource<TResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ask = new Ask<TResponse>
        {
            Target = target,
            Request = request,
            Judge = judge,
            HighestVersion = highestVersion,
            Done = (response, fault) =>
            {
                if (fault is null)
                {
                    answered.TrySetResult(response!);
                }
                else
                {
                    answered.TrySetException(new BarnabasException(fault));
                }
            },
        };
        Run(() => ask.Start(this, limitMs));
        using var registration = cancel.UnsafeRegister(
            _ =>
            {
                answered.TrySetCanceled(cancel);
                Run(() => ask.Stop(new CallFault(ErrorCode.NetworkException, "cancelled")));
            },
            null);
        return await answered.Task.ConfigureAwait(false);
    }

    /// <summary>Fails pending requests, closes the connections and stops the thread.</summary>
    public async ValueTask DisposeAsync()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Run(() =>
        {
            End = new CallFault(ErrorCode.NetworkException, "the client is disposed");
            foreach (var ask in OpenAsks.ToArray())
            {
                ask.Stop(End);
            }

            Endpoints.CloseAll(End);
            closed.SetResult();
        });
        await closed.Task.ConfigureAwait(false);
        _home.Stop();
    }
}
