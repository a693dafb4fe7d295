using ActorPhysics.Client.Overload;
using Route = ActorPhysics.Client.Tests.Overload.ModelService.Route;

namespace ActorPhysics.Client.Tests.Overload;

public sealed class AdmissionRuleTests
{
    private readonly ModelService _service = new();

    [Theory]
    [InlineData(5000, 2, 500)]
    [InlineData(5000, 4, 500)]
    [InlineData(500, 4, 500)]
    [InlineData(10, 8, 2000)]
    public void A_surge_is_answered_at_the_capacity_and_leaves_nothing_behind(int capacity, int factor, int longest)
    {
        var route = new Route(() => _service.Work(1000.0 / capacity));
        _service.Offer(route, capacity * 0.3, 0, 3000);
        _service.Offer(route, capacity * factor, 3000, 18_000);
        _service.Offer(route, capacity * 0.3, 18_000, 24_000);

        _service.Run();

        Assert.InRange(route.Answered(8000, 18_000).Length, capacity * 10 * 0.85, double.MaxValue);
        Assert.InRange(route.Answered(8000, 18_000).Max(), 0, longest);
        Assert.InRange(_service.LongestBacklog, 0, 2000);
        Assert.DoesNotContain(route.Results, each => each.Asked > 20_000 && !each.IsAnswered);
    }

    [Theory]
    [InlineData(400, 2000)]
    [InlineData(1500, 500)]
    public void Requests_that_only_wait_are_no_load(double took, double perSecond)
    {
        var route = new Route(() => took);
        _service.Offer(route, perSecond, 0, 10_000);

        _service.Run();

        Assert.Equal(0, route.Refused);
        Assert.InRange(route.Results.Max(each => each.Queued), 0, 1000);
        Assert.DoesNotContain(route.Results, each => each.Asked > 3000 && each.Queued > 0);
    }

    [Fact]
    public void Long_polls_keep_no_place_on_a_machine_that_others_keep_busy()
    {
        var service = new ModelService { OthersWait = 100 };
        var polls = new Route(() => 9000, MakesCalls: false);
        service.Repeat(polls, clients: 500, 0, 20_000);

        service.Run();

        Assert.Equal(0, polls.Refused);
        Assert.InRange(polls.Results.Max(each => each.Queued), 0, 1500);
    }

    [Fact]
    public void A_machine_that_others_keep_busy_still_serves_what_it_can()
    {
        var service = new ModelService { OthersWait = 100 };
        var route = new Route(() => 100);
        service.Offer(route, perSecond: 300, 0, 10_000);

        service.Run();

        Assert.DoesNotContain(route.Results, each => !each.IsAnswered);
    }

    [Fact]
    public void A_queue_that_drains_is_served_whole()
    {
        var route = new Route(() => _service.Work(1));
        _service.Repeat(route, clients: 5000, 0, 0);

        _service.Run();

        Assert.Equal(5000, route.Results.Count(each => each.IsAnswered));
        Assert.InRange(_service.LongestBacklog, 0, 1000);
    }

    [Fact]
    public void A_few_steady_clients_of_a_slow_service_are_not_refused()
    {
        var route = new Route(() => _service.Work(6));
        _service.Repeat(route, clients: 250, 0, 15_000);

        _service.Run();

        Assert.Equal(0, route.Refused);
    }

    [Fact]
    public void A_costly_route_does_not_get_a_cheap_one_refused()
    {
        var costly = new Route(() => _service.Work(40));
        var cheap = new Route(() => _service.Work(0.2));
        _service.Offer(costly, perSecond: 200, 0, 15_000);
        _service.Offer(cheap, perSecond: 20, 0, 15_000);

        _service.Run();

        Assert.InRange(costly.Refused, 2000, 3000);
        Assert.Equal(0, cheap.Refused);
        Assert.InRange(cheap.Answered(5000, 15_000).Max(), 0, 1000);
    }

    [Fact]
    public void A_light_tenant_is_served_beside_the_flood_of_another_on_its_route()
    {
        var route = new Route(() => _service.Work(40));
        _service.Offer(route, perSecond: 200, 0, 15_000, () => "large");
        _service.Offer(route, perSecond: 3, 0, 15_000, () => "small");

        _service.Run();

        Assert.InRange(route.Refused, 2000, 3000);
        Assert.DoesNotContain(route.Results, each => each.Caller == "small" && !each.IsAnswered);
    }

    [Fact]
    public void A_light_tenant_is_served_beside_a_thin_flood_of_very_costly_requests()
    {
        var service = new ModelService { OthersWait = 100 };
        var route = new Route(() => 1800);
        service.Offer(route, perSecond: 8, 0, 40_000, () => "large");
        service.Offer(route, perSecond: 0.4, 0, 40_000, () => "small");

        service.Run();

        Assert.InRange(route.Refused, 100, 320);
        Assert.DoesNotContain(route.Results, each => each.Caller == "small" && each.IsRefused);
    }

    [Fact]
    public void Most_of_a_surge_is_refused_without_a_wait()
    {
        var route = new Route(() => _service.Work(0.2));
        _service.Offer(route, perSecond: 20_000, 0, 5000, () => "one");

        _service.Run();

        int atOnce = route.Results.Count(each => each is { IsRefused: true, Queued: 0 });
        Assert.InRange((double)atOnce / route.Refused, 0.8, 1);
    }

    [Fact]
    public void A_request_hears_whether_others_wait_for_a_turn()
    {
        var rule = new AdmissionRule(AdmissionRule.DefaultBudget);
        var route = new RouteQueues();
        Ticket[] tickets = [.. Enumerable.Range(0, 100).Select(_ => new Ticket(route, "tenant", new CallWatch()))];
        Array.ForEach(tickets, ticket => rule.Arrive(ticket, now: default));

        rule.Review(now: default, wait: TimeSpan.Zero);
        Assert.True(tickets[0].Calls!.KeepsOthersWaiting);

        Array.ForEach(tickets[1..], ticket => rule.End(ticket, now: default));
        rule.Review(now: default, wait: TimeSpan.Zero);
        Assert.False(tickets[0].Calls!.KeepsOthersWaiting);
    }

    [Fact]
    public void The_queue_is_bounded()
    {
        var route = new Route(() => 1000);
        _service.Repeat(route, clients: AdmissionRule.MaxWaiting + 1000, 0, 0);

        _service.Run();

        Assert.InRange(route.Refused, 900, 1000);
    }
}
