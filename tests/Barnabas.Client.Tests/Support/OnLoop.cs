using Barnabas.Client.Connections;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>Reads state that a client's loop owns. Stateless.</summary>
internal static class OnLoop
{
    /// <summary>Runs a function on the client's loop and returns its result.</summary>
    public static T Look<T>(this ClientCore client, Func<T> look)
    {
        var seen = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Run(() => seen.SetResult(look()));
        Assert.True(seen.Task.Wait(Patiently.Limit));
        return seen.Task.Result;
    }
}
