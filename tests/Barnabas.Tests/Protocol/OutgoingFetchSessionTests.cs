using Barnabas.Messages;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Tests.Protocol;

public sealed class OutgoingFetchSessionTests
{
    [Fact]
    public void Requests_have_the_id_and_epoch_of_the_session()
    {
        var session = new OutgoingFetchSession();
        AssertNext(session, 0, 0);
        session.OnResponse(0);
        AssertNext(session, 0, 0);
        session.OnResponse(7);
        session.OnResponse(7);
        AssertNext(session, 7, 2);
        session.Restart();
        AssertNext(session, 7, 0);
        session.OnResponse(8);
        AssertNext(session, 8, 1);
        session.OnResponse(0);
        AssertNext(session, 0, 0);
    }

    [Theory]
    [InlineData(0, "a01 b2 a3")]
    [InlineData(7, "a013 b2")]
    public void Each_request_lists_only_its_changes(int sessionId, string fetched)
    {
        var session = new OutgoingFetchSession();
        session.OnResponse(sessionId);
        string[] topics = ["a", "a", "b", "a"];
        for (var round = 0; round < 2; round++)
        {
            var request = new FetchRequest();
            foreach (var (partition, topic) in topics.Index())
            {
                session.Add(request, default, new FetchRequest.FetchPartition { Partition = partition }, topic);
                session.Forget(request, default, partition, topic);
            }

            session.Complete(request);
            Assert.Equal(
                fetched.Split(' '),
                request.Topics.Select(topic => topic.Topic + string.Concat(topic.Partitions.Select(each => each.Partition)))
            );
            Assert.Equal(["a013", "b2"], request.ForgottenTopicsData.Select(topic => topic.Topic + string.Concat(topic.Partitions)));
        }
    }

    private static void AssertNext(OutgoingFetchSession session, int id, int epoch)
    {
        var request = new FetchRequest();
        session.Complete(request);
        Assert.Equal((id, epoch, epoch > 0), (request.SessionId, request.SessionEpoch, session.IsIncremental));
    }
}
