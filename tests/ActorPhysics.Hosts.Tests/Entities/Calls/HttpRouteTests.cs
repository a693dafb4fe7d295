using ActorPhysics.Effects;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

public sealed class HttpRouteTests(CallingNode node) : IClassFixture<CallingNode>, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = node.Provider.Address };

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("404", "refused 404")]
    [InlineData("409", "refused 409")]
    [InlineData("412", "refused 412")]
    [InlineData("408", "in doubt 408")]
    [InlineData("501", "in doubt 501")]
    [InlineData("403-404", "refused 404")]
    [InlineData("504-409", "in doubt 409")]
    public async Task A_final_status_ends_the_call_at_once(string script, string expected)
    {
        (string heard, string[] keys) = await node.CallAsync(
            script, new HttpService<Order> { Client = () => _http, Path = CallingNode.PathOf, FinalStatuses = [404, 408, 409, 412, 501] });

        Assert.Equal((expected, script.Split('-').Length), (heard, keys.Length));
    }

    [Theory]
    [InlineData("a", "a", "refused 402")]
    [InlineData("a", "b", "in doubt 402")]
    public async Task The_applications_key_replaces_ours_and_speaks_only_for_attempts_that_had_it(string first, string second, string expected)
    {
        var own = new Queue<string>([first, second]);
        (string heard, string[] keys) = await node.CallAsync("504-402", new HttpService<Order>
        {
            Client = () => _http,
            Path = CallingNode.PathOf,
            Configure = (_, _, request) => request.Headers.Add("Idempotency-Key", own.Dequeue()),
        });

        Assert.Equal([first, second], keys);
        Assert.Equal(expected, heard);
    }

    [Fact]
    public async Task A_web_service_takes_a_request_without_an_answer_beside_one_with_an_answer()
    {
        (string heard, string[] keys) = await node.CallAsync("503-200-402", Register, notifiesFirst: true);

        Assert.Equal("refused 402", heard);
        Assert.Equal([2, 1], keys.CountBy(key => key).Select(each => each.Value));

        void Register(EffectDeliverers effects) => effects
            .AddHttpService<Notice>(CallingNode.Destination, new() { Client = () => _http, Path = notice => $"{notice.Id}/{notice.Script}" })
            .AddHttpService<Order, string>(CallingNode.Destination, new() { Client = () => _http, Path = CallingNode.PathOf });
    }

    [Fact]
    public async Task A_function_takes_a_request_without_an_answer()
    {
        List<string> noticed = [];
        await node.CallAsync("hello", effects => effects.AddService<Notice>(CallingNode.Destination, NoticeAsync), notifiesFirst: true);

        Assert.Equal(["hello"], noticed);

        Task NoticeAsync(Notice notice, string key, CancellationToken cancellation)
        {
            noticed.Add(notice.Script);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public void A_route_that_cannot_work_is_refused_when_it_is_registered()
    {
        EffectDeliverers effects = new EffectDeliverers().AddHttpService<Notice>("d", new() { Client = () => _http });
        string RefusalOf<T>(params int[] final) =>
            Assert.Throws<ArgumentException>(() => effects.AddHttpService<T>("d", new() { Client = () => _http, FinalStatuses = final })).Message;

        Assert.Contains("from 400 to 599", RefusalOf<CallingNode.Begin>(404, 200));
        Assert.Contains("Register it as <Order, String>", RefusalOf<Order>());
        Assert.Contains("another class named Notice", RefusalOf<Other.Notice>());
        Assert.Contains("generic", RefusalOf<List<Notice>>());
    }

    public static class Other
    {
        public sealed record Notice;
    }
}
