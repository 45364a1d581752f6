using System.Net.Sockets;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Tests.App.Start;

public sealed class StartupErrorsTests
{
    [Fact]
    public void Environment_error_includes_a_remedy()
    {
        var cause = new SocketException((int)SocketError.AddressAlreadyInUse);
        var inUse = new IOException("cannot listen on 127.0.0.1:9092: the port is in use", cause);
        Assert.Equal(
            "cannot listen on 127.0.0.1:9092: the port is in use; stop the process that uses the port, "
                + "or choose another with --listen HOST:PORT",
            StartupErrors.Explain(inUse)
        );
        Assert.Contains("the disk is full", StartupErrors.Explain(new IOException("write x", 28)));
        Assert.Contains("write permission", StartupErrors.Explain(new IOException("mkdir x", 13)));
        Assert.Contains("read-only", StartupErrors.Explain(new IOException("mkdir x", 30)));
        Assert.Contains("choose another directory", StartupErrors.Explain(new UnauthorizedAccessException("x")));
        Assert.Equal("said already", StartupErrors.Explain(new StartupException("said already")));
        Assert.Equal("no such directory", StartupErrors.Explain(new LogDirectoryException("no such directory")));
    }

    [Fact]
    public void Unexpected_exception_has_no_explanation() => Assert.Null(StartupErrors.Explain(new InvalidOperationException("x")));
}
