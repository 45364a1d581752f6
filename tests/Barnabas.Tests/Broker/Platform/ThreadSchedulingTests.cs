using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Barnabas.Base.Loops;
using Barnabas.Broker.Platform;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

public sealed class ThreadSchedulingTests
{
    [PeerFact(Need.TimeSlices)]
    public void Only_low_priority_threads_have_short_time_slices()
    {
        var (usual, lowPriority) = (GetScheduling(isLowPriority: false).SliceNs, GetScheduling(isLowPriority: true).SliceNs);
        Assert.Equal(ThreadScheduling.ShortestSliceNs, lowPriority);
        Assert.True(usual > lowPriority, $"{usual} ns");
    }

    [PeerFact(Need.LinuxX64)]
    public void Only_low_priority_threads_have_a_higher_nice_value()
    {
        Assert.Equal(ThreadScheduling.Nice, GetScheduling(isLowPriority: true).Nice);
        Assert.True(GetScheduling(isLowPriority: false).Nice < ThreadScheduling.Nice);
    }

    // Returns the scheduling attributes of a pool thread.
    private static (int Nice, long SliceNs) GetScheduling(bool isLowPriority)
    {
        var attributes = new byte[48];
        using (var pool = new BackgroundPool(1, "share", isLowPriority))
        {
            pool.Post(
                new ActionTask(() =>
                {
                    if (GetAttributes(315, 0, attributes, (uint)attributes.Length, 0) != 0)
                    {
                        attributes.AsSpan().Fill(0xFF);
                    }
                })
            );
        }

        var nice = BinaryPrimitives.ReadInt32LittleEndian(attributes.AsSpan(16));
        return (nice, BinaryPrimitives.ReadInt64LittleEndian(attributes.AsSpan(24)));
    }

    [DllImport("libc", EntryPoint = "syscall")]
    private static extern nint GetAttributes(nint number, int thread, byte[] attributes, uint size, uint flags);
}
