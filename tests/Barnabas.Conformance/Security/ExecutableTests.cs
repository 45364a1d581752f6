using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Checks the size of the native executable, and its hardening in the ELF headers.</summary>
public sealed class ExecutableTests
{
    private const ushort SharedObject = 3;
    private const uint DynamicSegment = 2,
        RelroSegment = 0x6474e552;
    private const long FlagsTag = 30,
        BindNow = 8;

    /// <summary>The size follows the number of types, mostly generic instantiations, which also determines the build time.</summary>
    [PeerFact(Need.Linux, Need.NativeProgram)]
    public void Executable_has_at_most_70_MB() => Assert.InRange(new FileInfo(Checkout.Program).Length, 1, 70_000_000);

    [PeerFact(Need.Linux, Need.NativeProgram)]
    public void Executable_is_position_independent_with_full_RELRO()
    {
        var elf = File.ReadAllBytes(Checkout.Program);
        Assert.Equal(SharedObject, BitConverter.ToUInt16(elf, 0x10));
        var segments = Enumerable
            .Range(0, BitConverter.ToUInt16(elf, 0x38))
            .Select(index => (int)BitConverter.ToInt64(elf, 0x20) + (index * BitConverter.ToUInt16(elf, 0x36)))
            .ToLookup(header => BitConverter.ToUInt32(elf, header));
        Assert.Single(segments[RelroSegment]);
        var dynamic = Assert.Single(segments[DynamicSegment]);
        var entries = Enumerable
            .Range(0, (int)BitConverter.ToInt64(elf, dynamic + 0x20) / 16)
            .Select(index => (int)BitConverter.ToInt64(elf, dynamic + 8) + (index * 16));
        Assert.Contains(entries, entry =>
            BitConverter.ToInt64(elf, entry) == FlagsTag && (BitConverter.ToInt64(elf, entry + 8) & BindNow) != 0
        );
    }
}
