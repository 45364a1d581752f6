using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Checks when appends to a directory are rejected, and when free space is measured again.</summary>
public sealed class DirectoryFreeSpaceTests
{
    [Fact]
    public void Free_space_is_measured_again_after_a_quarter_of_it_is_written()
    {
        var measurements = 0;
        var freeSpace = new DirectoryFreeSpace { MeasureSoon = () => measurements++ };
        freeSpace.OnMeasured(1_000, countedBefore: 0);
        freeSpace.RecordWrite(250);
        Assert.Equal(0, measurements);
        freeSpace.RecordWrite(1);
        freeSpace.RecordWrite(600);
        Assert.Equal((1, true), (measurements, freeSpace.IsAvailable));
        freeSpace.RecordWrite(149);
        Assert.Equal((1, false), (measurements, freeSpace.IsAvailable));

        // Retention has freed space since the last measurement.
        freeSpace.OnMeasured(1_000, freeSpace.WrittenBytes);
        Assert.True(freeSpace.IsAvailable);
        freeSpace.RecordWrite(251);
        Assert.Equal(2, measurements);
    }
}
