using System.Diagnostics;
using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>Node 0 counts an auction's bids while node 1, the leader, commits the second. Only a read on the leader waits for that bid.</summary>
public sealed class ClockReadTests
{
    private const string Name = "auction";

    internal interface IRule
    {
        bool IsOver();
    }

    [Theory]
    [InlineData(typeof(ByUtcNow))]
    [InlineData(typeof(ByState))]
    [InlineData(typeof(ByLambda))]
    [InlineData(typeof(ByAsync))]
    [InlineData(typeof(ByIterator))]
    [InlineData(typeof(BySystemProvider))]
    [InlineData(typeof(ByService))]
    [InlineData(typeof(ByInterface))]
    [InlineData(typeof(ByOverride))]
    [InlineData(typeof(ByDelegate))]
    [InlineData(typeof(ByToString))]
    [InlineData(typeof(ByOtherSystem))]
    public void A_handler_that_may_read_a_clock_waits_for_an_earlier_bid(Type request) =>
        Assert.Equal(2, Ask<Auction, int>((IRequest<int>)Activator.CreateInstance(request)!));

    [Fact]
    public void A_clock_in_the_constructor_counts() => Assert.Equal(2, Ask<StampedAuction, Standing>(new Summarize()).Bids);

    [Fact]
    public void A_clock_in_the_constructor_of_a_service_counts() => Assert.Equal(2, Ask<ServedAuction, Standing>(new Summarize()).Bids);

    [Fact]
    public void A_time_that_a_factory_may_give_to_a_service_counts() => Assert.Equal(2, Ask<ToldAuction, Standing>(new Summarize()).Bids);

    [Fact]
    public void A_clock_in_a_property_of_the_reply_counts() => Assert.Equal(2, Ask<Auction, AuctionState[]>(new ByReply())[0].Bids.Count);

    [Fact]
    public void A_handler_without_a_clock_stays_local_beside_those_with_one() => Assert.Equal(1, Ask<Auction, Standing>(new Summarize()).Bids);

    [Fact]
    public void A_clock_in_a_filter_counts() =>
        Assert.Equal(2, Ask<Auction, Standing>(new Summarize(), new OneFilter(new SealedBidsFilter(TimeProvider.System))).Bids);

    [Fact]
    public void A_filter_with_only_a_stopwatch_stays_local() =>
        Assert.Equal(1, Ask<Auction, Standing>(new Summarize(), new OneFilter(new TenantFilter())).Bids);

    private static TReply Ask<TAuction, TReply>(IRequest<TReply> request, IServiceProvider? services = null)
        where TAuction : Auction
    {
        TReply? reply = default;
        TripWorld.Play(machines => machines.AddEntity<TAuction>(Name), services: services, plot: world =>
        {
            string id = world.NewId(Name, shard: 1);
            world.Await(BidAsync, node: 1);
            world.Await(ReadAsync);
            world.Settle();
            _ = world.Begin(BidAsync, node: 1);
            reply = world.Await(ReadAsync);

            Task<int> BidAsync() => world.ClientOf(1).Get<TAuction>(id).AskAsync(new Bid(Cents: 5));

            Task<TReply> ReadAsync() => world.Client.Get<TAuction>(id).AskAsync(request);
        });
        return reply!;
    }

    internal sealed record Bid(int Cents) : IRequest<int>;

    internal sealed record Summarize : IRequest<Standing>;

    internal record Standing(int Bids, string Total);

    internal sealed record FinalStanding(int Bids, string Total) : Standing(Bids, Total);

    internal sealed record ByUtcNow : IRequest<int>;

    internal sealed record ByState : IRequest<int>;

    internal sealed record ByLambda : IRequest<int>;

    internal sealed record ByAsync : IRequest<int>;

    internal sealed record ByIterator : IRequest<int>;

    internal sealed record BySystemProvider : IRequest<int>;

    internal sealed record ByService : IRequest<int>;

    internal sealed record ByInterface : IRequest<int>;

    internal sealed record ByOverride : IRequest<int>;

    internal sealed record ByDelegate : IRequest<int>;

    internal sealed record ByToString : IRequest<int>;

    internal sealed record ByOtherSystem : IRequest<int>;

    internal sealed record ByReply : IRequest<AuctionState[]>;

    internal sealed class AuctionState
    {
        public List<Bid> Bids { get; set; } = [];

        public DateTime End { get; set; }

        public bool IsOver => DateTime.Today > End;
    }

    internal class Rule
    {
        public virtual bool IsOver() => false;
    }

    internal sealed class ClockRule(TimeProvider clock) : Rule, IRule
    {
        public override bool IsOver() => HasPassed();

        public bool HasPassed() => clock.GetUtcNow() > DateTimeOffset.UnixEpoch;
    }

    internal sealed class OneFilter(IEntityFilter filter) : IServiceProvider, IServiceProviderIsService
    {
        public bool IsService(Type serviceType) => serviceType == typeof(IEntityFilter);

        public object? GetService(Type serviceType) => Array.Find<object>([this, new[] { filter }], serviceType.IsInstanceOfType);
    }

    internal sealed class SealedBidsFilter(TimeProvider clock) : IEntityFilter
    {
        public ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle) =>
            clock.GetUtcNow() > DateTimeOffset.UnixEpoch ? handle() : throw new RefusedException("The bids are still sealed.");
    }

    internal sealed class TenantFilter : IEntityFilter
    {
        public TimeSpan Spent { get; private set; }

        public async ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle)
        {
            if (!invocation.Id.StartsWith(RequestValues.Get("tenant") ?? "", StringComparison.Ordinal))
            {
                throw new RefusedException("That belongs to another tenant.");
            }

            long began = Stopwatch.GetTimestamp();
            await handle();
            Spent += Stopwatch.GetElapsedTime(began);
        }
    }

    internal sealed class Banner
    {
        public override string ToString() => DateTime.UtcNow > DateTime.UnixEpoch ? "over" : "";
    }

    internal sealed class RequestTime
    {
        public DateTime Began { get; } = DateTime.UtcNow;
    }

    internal class Auction : Entity<AuctionState>
    {
        public static ClockRule Service { get; } = new(TimeProvider.System);

        public static IRule AsInterface { get; } = Service;

        public static Rule AsBase { get; } = Service;

        public static Predicate<Bid> IsFinal { get; } = _ => Service.IsOver();

        public int Handle(Bid bid)
        {
            State.Bids.Add(bid);
            return State.Bids.Count;
        }

        public Standing Handle(Summarize _) => new Standing(0, $"{State.Bids.Sum(bid => bid.Cents)} cents") with { Bids = State.Bids.Count };

        public int Handle(ByUtcNow _) => BidsIf(DateTime.UtcNow > State.End);

        public int Handle(ByState _) => BidsIf(State.IsOver);

        public int Handle(ByLambda _) => State.Bids.Count(bid => DateTimeOffset.Now.Year > bid.Cents);

        public async Task<int> HandleAsync(ByAsync _) => BidsIf(await Task.FromResult(DateTimeOffset.UtcNow) > DateTimeOffset.UnixEpoch);

        public int Handle(ByIterator _) => BidsIf(Stamp(State.End).All(each => each.At > each.Value));

        public int Handle(BySystemProvider _) => BidsIf(TimeProvider.System.GetUtcNow() > DateTimeOffset.UnixEpoch);

        public int Handle(ByService _) => BidsIf(Service.HasPassed());

        public int Handle(ByInterface _) => BidsIf(AsInterface.IsOver());

        public int Handle(ByOverride _) => BidsIf(AsBase.IsOver());

        public int Handle(ByDelegate _) => BidsIf(State.Bids.TrueForAll(IsFinal));

        public int Handle(ByToString _) => BidsIf($"{new Banner()}" == "over");

        public int Handle(ByOtherSystem _) => BidsIf(!File.Exists("auction-is-open"));

        public AuctionState[] Handle(ByReply _) => [State];

        private static IEnumerable<(T Value, DateTime At)> Stamp<T>(T value)
        {
            yield return (value, DateTime.Now);
        }

        private int BidsIf(bool isOver) => isOver ? State.Bids.Count : 0;
    }

    internal sealed class StampedAuction : Auction
    {
        public DateTime Began { get; } = DateTime.UtcNow;
    }

    internal sealed record ToldTime(DateTimeOffset Now);

    internal sealed class ToldAuction(ToldTime? time = null) : Auction
    {
        public DateTimeOffset? Began => time?.Now;
    }

    internal sealed class ServedAuction(RequestTime? time = null) : Auction
    {
        public DateTime? Began => time?.Began;
    }
}
