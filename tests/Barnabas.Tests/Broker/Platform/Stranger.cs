using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>
/// Runs code on a thread that has the rights of a user whom no file belongs to: root, as whom tests may run, reads everything. Linux only.
/// </summary>
internal static class Stranger
{
    private const uint Nobody = 65534;

    public static void Run(Action action)
    {
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                // Of this thread alone. The second call says whose rights the first one has given.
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
