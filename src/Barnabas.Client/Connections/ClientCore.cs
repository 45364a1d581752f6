using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// What producer, consumer and admin stand on: one loop that owns all their state, and the ways to the brokers. Made and disposed by one
/// caller; the members belong to the loop, unless they say otherwise.
/// </summary>
internal sealed class ClientCore : IAsyncDisposable
{
    private readonly HomeThread _home;

    /// <summary>Connects to nobody yet.</summary>
    public ClientCore(ConnectionSettings settings, bool makesTopics = false)
    {
        Settings = settings;
        _home = new HomeThread($"barnabas {settings.ClientId}");
        Endpoints = new Endpoints(Loop, settings, new OverdueWatch(this));
        Metadata = new Metadata(this) { MakesTopics = makesTopics };
        Coordinators = new Coordinators(this);
    }

    /// <summary>Any thread.</summary>
    public Loop Loop => _home.Loop;

    /// <summary>Any thread.</summary>
    public ConnectionSettings Settings { get; }

    public Endpoints Endpoints { get; }

    public Metadata Metadata { get; }

    public Coordinators Coordinators { get; }

    /// <summary>What is asked and not over, so that nobody waits for a client that has ended.</summary>
    public HashSet<IOpenAsk> OpenAsks { get; } = [];

    /// <summary>Set when the client is disposed: nobody is asked any more.</summary>
    public CallFault? End { get; private set; }

    /// <summary>How long to rest before another attempt behind so many in vain: longer each time, and not the same for all clients.</summary>
    public long RestMs(int attempts) =>
        Backoff.Ms(Settings.RetryBackoffMs, Settings.MaxBackoffMs, attempts);

    /// <summary>Runs on the loop, at once when that is idle. Any thread that is not the loop's.</summary>
    public void Run(Action action) => Loop.PostOrRun(new ActionTask(action));

    /// <summary>As <see cref="Run"/>, for the user's threads that want to know what came of it, or what it threw.</summary>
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

    /// <summary>As <see cref="Ask{TResponse}"/>, for the user's threads; the answer comes with its error, if the broker gave one. Any thread.</summary>
    /// <exception cref="BarnabasException">There was no answer, or one with an error.</exception>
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

    /// <summary>Closes the connections and ends the thread. Whoever still waits gets a fault.</summary>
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
