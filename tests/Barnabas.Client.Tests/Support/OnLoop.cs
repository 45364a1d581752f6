using Barnabas.Client.Connections;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>Reads state that a client's loop owns. Stateless.</summary>
internal static class OnLoop
{
    /// <summary>Runs a function on the client's loop and returns its result.</summary>
    public static T ReadOnLoop<T>(this ClientCore client, Func<T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Run(() => result.SetResult(read()));
        Assert.True(result.Task.Wait(Polling.Limit));
        return result.Task.Result;
    }
}
