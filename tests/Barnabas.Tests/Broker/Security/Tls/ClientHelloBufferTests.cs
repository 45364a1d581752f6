using Barnabas.Broker.Security.Tls;

namespace Barnabas.Tests.Broker.Security.Tls;

public sealed class ClientHelloBufferTests
{
    [Theory]
    [InlineData(105, 100, true)]
    [InlineData(104, 100, false)]
    [InlineData(4, 100, false)]
    [InlineData(5, 0x4100, false)]
    [InlineData(5, 0x4101, true)]
    [InlineData(5, 0xFFFF, true)]
    public void Record_longer_than_TLS_allows_is_not_awaited(int bytes, int announced, bool isComplete)
    {
        var sent = new Queue<byte>(
            new byte[] { 22, 3, 1, (byte)(announced >> 8), (byte)announced }
                .Concat(new byte[bytes])
                .Take(bytes)
        );
        var message = new ClientHelloBuffer();
        Assert.True(message.Receive(new MemorySocket(sent, new Queue<byte>(), change: null)));
        Assert.Equal(isComplete, message.IsComplete);
    }
}
