using Barnabas.Cluster.LogManagement;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Checks when appends to a directory are rejected, and when free space is measured again.</summary>
public sealed class DirectoryRoomTests
{
    [Fact]
    public void Free_space_is_measured_again_after_a_quarter_of_it_is_written()
    {
        var asked = 0;
        var room = new DirectoryRoom { MeasureSoon = () => asked++ };
        room.Measured(1_000, countedBefore: 0);
        room.Count(250);
        Assert.Equal(0, asked);
        room.Count(1);
        room.Count(600);
        Assert.Equal((1, true), (asked, room.IsThere));
        room.Count(149);
        Assert.Equal((1, false), (asked, room.IsThere));

        // Retention has freed space since the last measurement.
        room.Measured(1_000, room.Counted);
        Assert.True(room.IsThere);
        room.Count(251);
        Assert.Equal(2, asked);
    }
}
