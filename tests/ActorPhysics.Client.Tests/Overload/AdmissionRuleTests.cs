using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Time;
using Route = ActorPhysics.Client.Tests.Overload.ModelService.Route;

namespace ActorPhysics.Client.Tests.Overload;

public sealed class AdmissionRuleTests
{
    private readonly ModelService _service = new();

    [Theory]
    [InlineData(1000, 2, 1)]
    [InlineData(1000, 2, 3)]
    [InlineData(1000, 1.2, 3)]
    [InlineData(500, 6, 3)]
    [InlineData(50, 2, 1)]
    public void A_surge_is_answered_at_the_capacity_and_leaves_nothing_behind(int capacity, double factor, int edges)
    {
        Route[] routes = [.. Enumerable.Range(0, edges).Select(_ => _service.AddRoute(() => _service.Work(1000.0 / capacity)))];
        foreach (Route route in routes)
        {
            _service.Offer(route, 0.3 * capacity / edges, 0, 25_000);
            _service.Offer(route, (factor - 0.3) * capacity / edges, 5000, 20_000);
        }

        _service.Run();

        double[] answered = [.. routes.SelectMany(route => route.Answered(10_000, 20_000))];
        Assert.InRange(answered.Length / 10.0 / capacity, 0.9, 1.1);
        Assert.InRange(answered.Order().ElementAt(answered.Length * 99 / 100), 0, 1000);
        Assert.DoesNotContain(routes.SelectMany(route => route.Results), each => each.Asked > 22_000 && (each.Queued > 0 || !each.IsAnswered));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(12)]
    public void A_sudden_surge_does_not_flood_a_cluster_that_falls_silent(int count)
    {
        Route[] routes = [.. Enumerable.Range(0, count).Select(_ => Warm(() => _service.Work(1)))];
        Array.ForEach(routes, route => _service.Offer(route, 5000.0 / count, 2000, 15_000));
        _service.Stall(2000, 3000);
        _service.Run();

        Assert.InRange(_service.LongestBacklog, 0, 2000);
        Assert.InRange(routes.Sum(route => route.Answered(7000, 15_000).Length) / 8, 800, 1100);
    }

    [Fact]
    public void A_rate_that_was_answered_before_does_not_flood_a_cluster_that_has_become_slower()
    {
        Route route = _service.AddRoute(() => _service.Work(_service.Now < 5000 ? 0.2 : 1));
        _service.Offer(route, 4000, 0, 15_000);
        _service.Stall(5000, 5800);
        _service.Run();

        Assert.InRange(_service.LongestBacklog, 0, 2000);
        Assert.InRange(route.Answered(10_000, 15_000).Length / 5, 800, 1100);
    }

    [Fact]
    public void A_flood_of_long_queries_is_answered_in_part()
    {
        Route[] routes = [.. Enumerable.Range(0, 3).Select(_ => _service.AddRoute(() => _service.Work(200), onlyQueries: true))];
        Array.ForEach(routes, route => _service.Offer(route, 100, 0, 20_000));
        _service.Run();

        Assert.InRange(_service.LongestBacklog, 0, 4000);
        Assert.InRange(routes.Sum(route => route.Answered(10_000, 20_000).Length), 40, 55);
    }

    [Theory]
    [InlineData(5, 5000)]
    [InlineData(300, 1000)]
    public void A_leap_of_the_load_that_the_cluster_can_take_is_served_whole(double took, double perSecond)
    {
        Route route = Warm(() => took);
        _service.Offer(route, perSecond, 2000, 12_000);
        _service.Run();

        Assert.All(route.Results, each => Assert.True(each is { IsAnswered: true } and ({ Asked: < 7000 } or { Queued: 0 }), each.ToString()));
    }

    [Fact]
    public void At_twice_the_capacity_requests_wait_half_the_budget_and_steady_clients_get_all_of_it_again()
    {
        Route route = Warm(() => _service.Work(1));
        _service.Offer(route, 2000, 2000, 15_000);
        _service.Repeat(route, 450, 15_000, 25_000);
        _service.Run();

        Assert.InRange(route.Results.Where(each => each is { Asked: > 8000 and < 14_000, IsAnswered: true }).Average(each => each.Queued), 200, 300);
        Assert.DoesNotContain(route.Results, each => each is { Asked: > 18_000, IsAnswered: false });
    }

    [Fact]
    public void A_service_that_starts_in_a_surge_recovers_while_it_lasts()
    {
        Route route = _service.AddRoute(() => _service.Work(1));
        _service.Stall(0, 3000);
        _service.Offer(route, 2000, 0, 30_000);
        _service.Run();

        Assert.InRange(route.Answered(20_000, 30_000).Count(took => took < 1200), 9000, 11_000);
    }

    [Fact]
    public void Steady_clients_whose_waits_fit_the_budget_are_all_served_also_through_a_failover()
    {
        Route route = Warm(() => _service.Work(0.7));
        _service.Repeat(route, 640, 2000, 20_000);
        _service.Stall(6000, 6400);
        _service.Stall(10_000, 13_000);
        _service.Run();

        Assert.Contains(route.Results, each => each.Queued > 0);
        Assert.Equal(0, route.Refused);
    }

    [Fact]
    public void A_few_steady_clients_of_a_slow_service_are_not_refused()
    {
        Route route = Warm(() => _service.Work(25));
        _service.Repeat(route, 45, 2000, 20_000);
        _service.Run();

        Assert.Contains(route.Results, each => each.Queued > 600);
        Assert.Equal(0, route.Refused);
    }

    [Fact]
    public void A_queue_that_drains_is_served_whole()
    {
        Route route = Warm(() => _service.Work(1));
        _service.Repeat(route, 400, 2000, 5000);
        _service.Repeat(route, 3000, 5000, 0);
        _service.Run();

        Assert.Contains(route.Results, each => each.Queued > 2000);
        Assert.Equal(0, route.Refused);
    }

    [Fact]
    public void A_costly_route_does_not_get_a_cheap_one_refused()
    {
        Route cheap = Warm(() => _service.Work(0.5));
        Route costly = Warm(() => _service.Work(20));
        _service.Offer(cheap, 600, 2000, 20_000);
        _service.Offer(costly, 100, 3000, 20_000);
        _service.Run();

        Assert.Equal(0, cheap.Refused);
        Assert.DoesNotContain(cheap.Results, each => each is { Asked: > 4000, Queued: > 0 });
        Assert.InRange(cheap.Answered(10_000, 20_000).Max(), 0, 500);
        Assert.InRange(costly.Answered(10_000, 20_000).Length, 280, 400);
    }

    [Fact]
    public void A_cheap_route_sheds_its_own_surge_beside_a_costly_one_that_is_seldom_used()
    {
        Route cheap = Warm(() => _service.Work(1));
        Route costly = Warm(() => _service.Work(20));
        _service.Offer(cheap, 2000, 2000, 20_000);
        _service.Offer(costly, 5, 2000, 20_000);
        _service.Run();

        Assert.Equal(0, costly.Refused);
        Assert.InRange(cheap.Answered(10_000, 20_000).Count(took => took < 1000), 8000, 10_000);
    }

    [Theory]
    [InlineData(0.25, 10_000)]
    [InlineData(0.9, 10_000)]
    [InlineData(0.5, 1000)]
    public void Requests_that_wait_for_a_hung_shard_or_a_long_handler_hold_up_no_others(double share, double wait)
    {
        Route route = Warm(() => _service.Now > 3000 && _service.Random.NextDouble() < share ? wait : _service.Work(0.5));
        _service.Offer(route, 1000, 2000, 15_000);
        _service.Run();

        Assert.DoesNotContain(route.Results, each => each.Queued > 0);
    }

    [Theory]
    [InlineData(300, 10)]
    [InlineData(1000, 10)]
    [InlineData(3000, 10)]
    [InlineData(100, 2000)]
    public void Handlers_that_all_become_slow_are_no_overload(double least, double spread)
    {
        Route route = Warm(() => _service.Now < 2000 ? 2 : least + (spread * _service.Random.NextDouble()));
        _service.Repeat(route, 500, 2000, 30_000);
        _service.Run();

        Assert.Equal(0, route.Refused);
        Assert.InRange(route.Answered(20_000, 30_000).Average(), 0, 1.25 * (least + (spread / 2)));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(20, 1)]
    [InlineData(100, 1)]
    [InlineData(20, 3)]
    [InlineData(200, 3)]
    public void A_hot_entity_goes_on_answering(double cost, int edges)
    {
        Route[] routes = [.. Enumerable.Range(0, edges).Select(_ => _service.AddRoute(() => _service.Work(cost), HotLimit()))];
        _service.Stall(0, 1500);
        Array.ForEach(routes, route => _service.Offer(route, Math.Max(500, 2000 / cost), 0, 15_000));
        _service.Run();

        Assert.InRange(routes.Sum(route => route.Answered(5000, 15_000).Length) * cost / 10_000, 0.8, 1.1);
    }

    [Fact]
    public void Steady_clients_of_a_hot_entity_are_all_served_through_a_failover()
    {
        Route route = _service.AddRoute(() => _service.Work(0.5), HotLimit());
        _service.Repeat(route, 640, 0, 15_000);
        _service.Stall(5000, 8000);
        _service.Run();

        Assert.Equal(0, route.Refused);
    }

    [Fact]
    public void Requests_that_wait_for_a_request_in_their_own_queue_let_it_run()
    {
        var rule = new AdmissionRule(HotLimit());
        Ticket[] tickets = Arrive(rule, 2);

        Assert.Null(rule.Decide(MonotonicTime.FromMilliseconds(1900)));
        Assert.Same(tickets[^1], rule.Decide(MonotonicTime.FromMilliseconds(2050)));
        Assert.Equal(TicketState.Running, tickets[^1].State);
    }

    [Fact]
    public void The_queue_is_bounded()
    {
        var rule = new AdmissionRule(HotLimit());
        Ticket[] tickets = Arrive(rule, AdmissionRule.MaxWaiting + 2);

        Assert.Equal([TicketState.Waiting, TicketState.Refused], tickets[^2..].Select(ticket => ticket.State));
    }

    private static HotEntityLimit HotLimit() => new(AdmissionRule.DefaultBudget);

    private static Ticket[] Arrive(AdmissionRule rule, int count)
    {
        Ticket[] tickets = [.. Enumerable.Range(0, count).Select(_ => new Ticket())];
        Array.ForEach(tickets, ticket => rule.Arrive(ticket, default));
        return tickets;
    }

    private Route Warm(Func<double> serve)
    {
        Route route = _service.AddRoute(serve);
        _service.Offer(route, 20, 0, 2000);
        return route;
    }
}
