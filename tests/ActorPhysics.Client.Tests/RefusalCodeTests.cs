using System.Text;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Tests;

public sealed class RefusalCodeTests
{
    [Fact]
    public async Task A_refusal_has_its_code_whatever_its_words() =>
        Assert.Equal(RefusalCode.TooFewRights, await CodeSeenAsync(RefusalCode.TooFewRights, "Other words."));

    [Theory]
    [InlineData("This holder has too few rights.", nameof(RefusalCode.TooFewRights))]
    [InlineData("The grant is for an earlier run of this holder.", nameof(RefusalCode.GrantOfEarlierRun))]
    [InlineData("storage = disk is not possible, because RocksDB is missing", nameof(RefusalCode.NoDiskStorage))]
    [InlineData("The id 'x': This holder has too few rights.", nameof(RefusalCode.None))]
    public async Task A_node_that_sends_no_codes_is_understood_by_its_words(string words, string code) =>
        Assert.Equal(code, $"{await CodeSeenAsync(RefusalCode.None, words)}");

    private static async Task<RefusalCode> CodeSeenAsync(RefusalCode sent, string words)
    {
        await using var cluster = new FakeCluster();
        cluster.Intercept = call =>
        {
            if (call.IsUserCommand)
            {
                byte[] detail = Encoding.UTF8.GetBytes(words);
                var refusal = new ClientResponse { Outcome = ResponseOutcome.Refused, Detail = detail, Code = sent };
                call.Answer(refusal with { RequestId = call.Id });
            }

            return call.IsUserCommand;
        };
        await using ActorPhysicsClient client = await cluster.ConnectAsync();

        return (await Assert.ThrowsAsync<RequestRefusedException>(() => client.WriteText("a").Soon())).Code;
    }
}
