using Barnabas.App.Start;

namespace Barnabas.Tests.App.Start;

public sealed class StartupPagesTests
{
    [Fact]
    public void Only_the_code_of_the_program_is_released()
    {
        string[] maps =
        [
            "00400000-00405000 r--p 00000000 fe:00 17                         /opt/my broker/barnabas",
            "00405000-0139f000 r-xp 00005000 fe:00 17                         /opt/my broker/barnabas",
            "0139f000-01dfa000 r--p 00f9f000 fe:00 17                         /opt/my broker/barnabas",
            "01dfa000-01dfc000 r--p 019f9000 fe:00 17                         /opt/my broker/barnabas",
            "01dfc000-02a20000 rw-p 019fb000 fe:00 17                         /opt/my broker/barnabas",
            "02a20000-02aaa000 rw-p 00000000 00:00 0 ",
            "7f38b10ad000-7f38b1203000 r-xp 00026000 fe:00 29                 /usr/lib/libc.so.6",
            "7f38b1203000-7f38b1256000 r--p 0017c000 fe:00 29                 /usr/lib/libc.so.6",
        ];
        Assert.Equal(
            [(0x405000, 0xf9a000)],
            StartupPages.FindMappings(maps, "/opt/my broker/barnabas", "r-xp").Select(range => ((int)range.Start, (int)range.Length)));
    }

    [Fact]
    public void Written_swapped_and_absent_pages_are_not_released()
    {
        const ulong File = 0xa0UL << 56, Written = 0x81UL << 56, Swapped = 0x40UL << 56;
        Assert.Equal([(0, 2), (4, 1), (6, 1)], StartupPages.FindUnwrittenRuns([File, File, Written, Swapped, File, 0, File]));
    }
}
