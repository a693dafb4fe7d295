using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Tests.Overload;

/// <summary>Routes with admission in front of a cluster that serves one request after another. All times are simulated milliseconds.</summary>
internal sealed class ModelService
{
    private const double PatienceMs = 2000;
    private const double CallTimeoutMs = 10_000;

    // Otherwise a caller who asks again after a refusal would stop the clock.
    private const double RefusalMs = 10;

    // A request meets several queues, and the signal is the wait at one.
    private const double QueuesPerRequest = 6;

    private readonly PriorityQueue<Action, (double, int)> _events = new();
    private readonly AdmissionRule _rule = new(AdmissionRule.DefaultBudget);
    private int _planned;
    private int _callers;
    private double _busyUntil;

    public ModelService()
    {
        double signal = 0;
        for (double time = 0; time < 60_000; time += AdmissionRule.Tick.TotalMilliseconds)
        {
            At(time, () =>
            {
                signal += 0.1 * ((Math.Max(0, _busyUntil - Now) / QueuesPerRequest) - signal);
                _rule.Review(Time, TimeSpan.FromMilliseconds(signal + OthersWait));
                Decide();
            });
        }
    }

    /// <summary>What other programs add to the signal.</summary>
    public double OthersWait { get; init; }

    public double Now { get; private set; }

    public double LongestBacklog { get; private set; }

    public Random Random { get; } = new(1);

    private MonotonicTime Time => new((long)(Now * 1000));

    /// <summary>Queues work of about this cost at the cluster, and returns the time until it is done.</summary>
    public double Work(double cost)
    {
        _busyUntil = Math.Max(_busyUntil, Now) + (cost * (0.5 + Random.NextDouble()));
        LongestBacklog = Math.Max(LongestBacklog, _busyUntil - Now);
        return _busyUntil - Now + 2;
    }

    /// <summary>Callers who arrive at random whether or not earlier ones were answered, and hang up after two seconds.</summary>
    public void Offer(Route route, double perSecond, double from, double until, Func<string>? caller = null)
    {
        for (double time = from; time < until; time -= Math.Log(1 - Random.NextDouble()) * 1000 / perSecond)
        {
            At(time, () => Ask(route, caller?.Invoke() ?? $"{++_callers}", PatienceMs, then: null));
        }
    }

    /// <summary>Patient callers, each of whom asks again after its answer.</summary>
    public void Repeat(Route route, int clients, double from, double until)
    {
        for (int i = 0; i < clients; i++)
        {
            At(from, AskOnce);
        }

        void AskOnce() => Ask(route, $"{++_callers}", double.MaxValue, Now < until ? AskOnce : null);
    }

    public void Run()
    {
        while (_events.TryDequeue(out Action? happen, out (double Time, int) due))
        {
            Now = due.Time;
            happen();
        }
    }

    private void At(double time, Action happen) => _events.Enqueue(happen, (time, _planned++));

    private void Ask(Route route, string caller, double patience, Action? then)
    {
        double asked = Now;
        CallWatch? calls = route.MakesCalls ? null : new CallWatch();
        var ticket = new Ticket(route.Queues, caller, calls);
        ticket.Decided = Begin;
        _rule.Arrive(ticket, Time);
        if (ticket.State == TicketState.Running)
        {
            Begin();
        }
        else if (patience == PatienceMs)
        {
            At(Now + patience + 0.001, LeaveQueue);
        }

        Decide();

        void LeaveQueue()
        {
            if (ticket.State == TicketState.Waiting)
            {
                route.Results.Add(new Result(caller, asked, patience, patience, IsRefused: false, IsAnswered: false));
                _rule.End(ticket, Time);
                Decide();
            }
        }

        void Begin()
        {
            double queued = Now - asked;
            double left = Math.Max(0, patience - queued);
            bool isRefused = ticket.State == TicketState.Refused;

            // An endpoint goes on after its caller has left.
            double took = isRefused || left == 0 ? RefusalMs : Math.Min(route.Serve(), CallTimeoutMs);
            At(Now + took, () =>
            {
                route.Results.Add(new Result(caller, asked, queued, Now - asked, isRefused, !isRefused && took < left));
                _rule.End(ticket, Time);
                Decide();
                then?.Invoke();
            });
        }
    }

    private void Decide()
    {
        while (_rule.TakeDecided() is { } ticket)
        {
            ticket.Decided!();
        }
    }

    public sealed record Result(
        string Caller, double Asked, double Queued, double Took, bool IsRefused, bool IsAnswered);

    public sealed record Route(Func<double> Serve, bool MakesCalls = true)
    {
        public RouteQueues Queues { get; } = new();

        public List<Result> Results { get; } = [];

        public int Refused => Results.Count(each => each.IsRefused);

        /// <summary>The times of the requests that were made in this period and answered.</summary>
        public double[] Answered(double from, double until) =>
            [.. Results.Where(each => each.IsAnswered && each.Asked >= from && each.Asked < until).Select(each => each.Took)];
    }
}
