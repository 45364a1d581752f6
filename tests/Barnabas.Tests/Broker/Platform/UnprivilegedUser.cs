using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Runs code on a thread with the file permissions of an unprivileged user, because tests may run as root. Linux only.</summary>
internal static class UnprivilegedUser
{
    private const uint Nobody = 65534;

    public static void Run(Action action)
    {
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                // setfsuid affects only this thread. The second call returns the user that the first one set.
                _ = SetFileUser(Nobody);
                Assert.Equal(Environment.IsPrivilegedProcess ? (int)Nobody : SetFileUser(Nobody), SetFileUser(Nobody));
                action();
            }
            catch (Exception e)
            {
                failure = e;
            }
        });
        thread.Start();
        thread.Join();
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    [DllImport("libc", EntryPoint = "setfsuid")]
    private static extern int SetFileUser(uint user);
}
