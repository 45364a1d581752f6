using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>
/// Generates load until the broker stops, and tracks what the broker acknowledged. During a round a dedicated thread calls
/// <see cref="Run"/> and other threads read the counts. Owned by the test between rounds.
/// </summary>
internal abstract class LoadActor(string name, Randomness random)
{
    private long sent;
    private long responseCount;
    private bool isPowerOff;

    public string Name => name;

    protected Randomness Random => random;

    /// <summary>The number of requests sent in this round.</summary>
    public long Sent => Volatile.Read(ref sent);

    /// <summary>The number of responses received in this round.</summary>
    public long ResponseCount => Volatile.Read(ref responseCount);

    /// <summary>The unexpected exception that stopped the actor, if any.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>
    /// Resets the counts. Call before <see cref="Run"/>, so that the previous round's counts are not mistaken for the new round's.
    /// </summary>
    public void Reset()
    {
        Volatile.Write(ref sent, 0);
        Volatile.Write(ref responseCount, 0);
    }

    /// <summary>
    /// Sets whether responses are ignored. A sync that races with an ext4 shutdown can succeed although its data is lost, which cannot
    /// happen in a real power loss. Set before the simulated power loss and clear after the round.
    /// </summary>
    public void SetPowerOff(bool isOff) => Volatile.Write(ref isPowerOff, isOff);

    /// <summary>Sends requests until the broker stops.</summary>
    public void Run(int port)
    {
        try
        {
            using var connection = new WireClient(port);
            RunLoop(connection);
        }
        catch (Exception e) when (e is SocketException or EndOfStreamException or BrokerUnavailableException)
        {
            // Requests without a response may or may not have been applied.
        }
        catch (Exception e)
        {
            Failure = e;
        }
    }

    /// <summary>Verifies that the restarted broker retained everything it acknowledged, and resolves uncertain outcomes.</summary>
    /// <exception cref="DataLossException">Acknowledged data is missing.</exception>
    public abstract void Verify(WireClient connection, DurabilityGuarantee promise);

    /// <summary>Sends requests and receives responses until an exception is thrown.</summary>
    protected abstract void RunLoop(WireClient connection);

    protected void OnRequestSent() => Volatile.Write(ref sent, Sent + 1);

    protected void OnResponseReceived() => Volatile.Write(ref responseCount, ResponseCount + 1);

    /// <summary>Stops the actor if the broker is shutting down. Any other error fails the test.</summary>
    protected void CheckSuccess(ErrorCode error, string operation)
    {
        if (Volatile.Read(ref isPowerOff))
        {
            throw new BrokerUnavailableException($"{name}: the response for {operation} arrived after the power loss");
        }

        BrokerUnavailableException.Check(error, $"{name}: {operation}");
    }
}

/// <summary>Thrown when the broker reports that it is unavailable.</summary>
internal sealed class BrokerUnavailableException(string message) : Exception(message)
{
    /// <summary>
    /// The errors of a broker that is stopping or has just restarted. The request was not applied, or its outcome is unknown.
    /// </summary>
    private static readonly HashSet<ErrorCode> Codes =
    [
        ErrorCode.NotLeaderOrFollower,
        ErrorCode.NotController,
        ErrorCode.NotCoordinator,
        ErrorCode.CoordinatorNotAvailable,
        ErrorCode.CoordinatorLoadInProgress,
        ErrorCode.KafkaStorageError,
        ErrorCode.RequestTimedOut,
        ErrorCode.BrokerNotAvailable,
        ErrorCode.LeaderNotAvailable,
    ];

    /// <summary>Throws this exception if the error means that the broker is unavailable. Any other error fails the test.</summary>
    public static void Check(ErrorCode error, string operation)
    {
        if (Codes.Contains(error))
        {
            throw new BrokerUnavailableException($"{operation}: {error}");
        }

        DataLossException.ThrowUnless(error == ErrorCode.None, $"{operation}: {error}");
    }
}

/// <summary>Thrown when acknowledged data is missing or unexpected data is present.</summary>
internal sealed class DataLossException(string message) : Exception(message)
{
    public static void ThrowUnless(bool condition, string message)
    {
        if (!condition)
        {
            throw new DataLossException(message);
        }
    }
}
